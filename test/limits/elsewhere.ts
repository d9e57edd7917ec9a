/*
 * Limits that three simulated members cannot reach quickly, because they need thousands of members, raw bytes, sockets
 * of agents or an etcd. Each names the tests that reach it: a file below `test/`, and a part of a test's name.
 */

type Test = readonly [file: string, name: string];

const FLOODS = 'memberlist/cluster/floods';
const GUARDS = 'gateway/guards';
const HANDLERS = 'networkdb/replication/inbound/handlers';
const LINKS = 'networkdb/links/links';

/** By the first cell of their row in `docs/limits.md`. */
export const ELSEWHERE: Readonly<Record<string, readonly Test[]>> = {
  'memory of the tables': [
    ['networkdb/store/table-bytes', 'more memory than the process has left'],
  ],
  'deleted lasting entries': [
    ['networkdb/tables/file/tables-file-promises', 'forgotten deletes hold'],
  ],
  'ranges of serial numbers': [['networkdb/store/forgotten-deletes', 'at the limit of ranges']],
  '`tables.file` in a store given as `runtime.files`': [
    ['networkdb/tables/file/tables-file-stream', 'its limit is a metric'],
  ],
  'logouts of unknown sessions': [['express-session/logouts', 'the oldest give way']],
  'receivers of one message': [['networkdb/messages/channels/routes', 'the limit of 1,024']],
  'kept during `joinNetwork()`': [
    ['networkdb/messages/channels/losses', 'is kept for its first watch, or reported'],
    ['networkdb/messages/services/service', 'keeps 8 MiB of calls'],
  ],
  'queued on one link': [[LINKS, 'above 64 MiB the largest lane is dropped']],
  'in flight on all links together': [['networkdb/links/uplink', 'keep a slow uplink full']],
  'idle connections': [[LINKS, 'an idle link closes its connection']],
  'items above 2 MiB being received': [[LINKS, 'many large items at once all arrive']],
  'events of unknown owners, kept for 5 s': [
    [HANDLERS, 'early events are bounded by number and time'],
  ],
  'corrections waiting after a conflict or restart': [
    ['networkdb/replication/conflicts/unknown-owners', 'thousands of pending rewrites'],
  ],
  'notices of conflicts to owners': [
    ['networkdb/replication/conflicts/unknown-owners', 'respects the rate limit'],
  ],
  "own metadata; a peer's": [['memberlist/gossip/messages', 'metadata is limited']],
  'unread in `events()`': [
    ['memberlist/events/event-stream', 'a slow reader loses the oldest events'],
  ],
  'user messages waiting': [
    ['memberlist/inbound/user-inbox', 'a full message queue drops the oldest'],
  ],
  'claims waiting for gossip': [[FLOODS, 'a gossip flood fills the queue to its cap']],
  'probes relayed at once': [[FLOODS, 'concurrent relayed probes are capped']],
  'packets to one member': [['memberlist/gossip/gossip', 'paced by packets per member']],
  'inbound streams, without open links and queries': [
    ['memberlist/join/join', 'busy or at its stream limit'],
  ],
  'silence on a stream': [[FLOODS, 'a trickling stream is dropped at its timeout']],
  'memory of incoming requests': [[FLOODS, 'concurrent requests buffer at most']],
  'seeds from a function; members in the peers file': [
    ['networkdb/node/seeds/seeds', 'at most 64 seeds'],
  ],
  'packets remembered against replays': [['memberlist/replay-guard', 'a full nonce cache']],
  'A node answers 16 queries at once': [['memberlist/queries/queries', 'at most sixteen queries']],
  'handshake; silence': [[GUARDS, 'a silent agent is probed']],
  id: [['gateway/serve', 'invalid ids from authorize']],
  'first message or state; any message': [['agent/agent', 'a frame above the size limit']],
  'heartbeats, states and rejected requests': [[GUARDS, 'too many heartbeats or states']],
  'request; pending requests': [[GUARDS, 'requests above the rate']],
  answer: [['gateway/requests', 'an answer above 256 KiB']],
  'one view of a table': [['gateway/subscriptions', 'arrives when it has shrunk']],
  'changes for a slow agent': [[GUARDS, 'a slow reader gets a snapshot']],
  'handshakes at once': [[GUARDS, 'limited in total and per address']],
  'An answer must begin within 3 s and end within 30 s': [
    ['etcd/client', 'an oversized response is rejected'],
  ],
  label: [['codec/framing/envelopes', 'a label has at most 255 bytes']],
  packet: [['memberlist/cluster/upstream-bugs-unreported', 'a packet inflates to at most 1 MiB']],
  nesting: [['memberlist/gossip/junk', 'limited to eight levels']],
  'frame; record; stream': [
    ['codec/protobuf-wire/swim-protobuf', 'declared sizes over the limits'],
  ],
  'stream beside Go': [
    ['codec/memberlist-wire/stream', 'the decompressed size of an unsealed stream'],
  ],
  'push/pull': [['memberlist/push-pull/push-pull', 'and a later join works']],
  'bulk sync; comparison': [['codec/tables/comparison', 'ranges over a limit']],
  'Lamport time': [['networkdb/replication/inbound/junk', 'after the largest accepted time']],
  incarnation: [['memberlist/claims/claims', 'incarnations near the maximum']],
};

/** Limits for which no test is known. Take rows out of this list, and add none. */
export const UNTESTED: readonly string[] = [
  'processes that count one key in one window',
  'links',
  'streams to members without a link',
  'comparisons',
  'one bulk sync',
  'payload of a ping delegate',
  'open streams of queries',
  'seed addresses whose last answer is remembered',
  'members that appear during a first start, and whose tables a member waits for',
  'failed members that are retried',
  'keys in a hand-written file; given keys and revocations that are passed on',
  '`import` sends values of at most 7 MiB as JSON',
  'A node remembers 100 events, 32 warnings and 1,000 failed members',
  'One look at the cluster, as by `status`, asks at most 64 seeds, and starts no query after 10 s',
  'pending requests per gateway',
  'gateways that agents learn of',
];
