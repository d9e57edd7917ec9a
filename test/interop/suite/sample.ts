/** The titles of the rows that every change must pass. They need one large Go build, because a build takes longer than its rows. */
export const SAMPLE: readonly string[] = [
  'networkdb-2.0.0-beta.28 | create, update, delete | ipv6 | ours acts',
  'networkdb-2.0.0-beta.28 | writes after a burst | aes128 | ours acts',
  'networkdb-2.0.0-beta.28 | late joiner | plain | go acts',
  'networkdb-2.0.0-beta.28 | keys changed as Docker does | aes128 | ours acts',
  'serf | an agent joins through us, and a second one finds the first | encrypted',
  'noise | flynn-noise | each side dials the other, and they exchange records',
];

/** A release must pass these, whichever rows `--quick` takes. With the sample, they cover each family and each mode on the newest builds. */
export const PINNED: readonly string[] = [
  'memberlist-0.7.0 | join | plain | ours acts',
  'memberlist-0.7.0 | metadata | aes192 | go acts',
  'memberlist-0.7.0 | user messages | compressed | go acts',
  'memberlist-0.7.0 | large user state | label | ours acts',
  'memberlist-0.7.0 | suspicion and refutation | label+aes128 | go acts',
  'memberlist-0.7.0 | leave and start again | aes128 | ours acts',
  'memberlist-0.7.0 | crash and return | ipv6 | go acts',
  'memberlist-0.7.0 | key rotation | aes256 | ours acts',
  'memberlist-0.7.0 | stranger: wrong key | label+aes128 | ours acts',
  'networkdb-2.0.0-beta.28 | quick writes | aes128 | ours acts',
  'networkdb-2.0.0-beta.28 | one key at once | aes192 | go acts',
  'networkdb-2.0.0-beta.28 | large values | aes256 | ours acts',
  'networkdb-2.0.0-beta.28 | leave a network | plain | go acts',
  'networkdb-2.0.0-beta.28 | crash | aes192 | ours acts',
  'faults | networkdb-2.0.0-beta.28 | a fifth of all packets is lost for 30 s | aes256 | go acts',
  'faults | ours | one member does not hear another for 30 s: the others vouch for both | protobuf',
  'serf | user events and queries pass as opaque messages, and an event of ours reaches the agents | plain',
  'swarm | docker | containers start and stop, and our tables follow',
];
