/*
 * Limits that are walked outside the scene of three members. Each names the tests that reach it and then check the way
 * back: a file below `test/`, and a part of a test's name. The comment says what that check is.
 */

type Test = readonly [file: string, name: string];

const GUARDS = 'add-ons/gateway/guards';
const LINKS = 'networkdb/links/links';
const OWNERS = 'networkdb/replication/conflicts/unknown-owners';
const PARTS = 'limits/parts';

/** By the first cell of their row on one of the two pages of limits. */
export const ELSEWHERE: Readonly<Record<string, readonly Test[]>> = {
  // A later message gets its stream.
  'streams that fetch keys': [['cluster/keys/key-fetches', 'at most 64 messages at once']],
  // The warnings end when there is room again.
  'memory of the tables': [
    ['networkdb/store/table-bytes', 'more memory than the process has left'],
  ],
  // A member with room takes the copy, and the report ends.
  'second copies of other networks': [
    ['networkdb/copies/keepers/keepers', 'outgrows every budget'],
  ],
  // Batches pass again once the earlier ones have ended.
  'batches of the last 15 minutes': [
    ['networkdb/batches/spread', 'past their own limit batches throw'],
    ['networkdb/batches/spread', 'ends its oldest records early'],
  ],
  // The oldest give way, and later writes and deletes still work.
  'keys and values of deleted and expired entries': [
    ['networkdb/replica/evictions', 'stay within a budget of their own'],
  ],
  // A member with an older copy agrees on the deletes that were forgotten.
  'deleted lasting entries': [
    ['networkdb/tables/file/tables-file-promises', 'forgotten deletes hold'],
  ],
  // The earliest give way, and every report ends after a day.
  'removed networks that a node remembers': [['networkdb/replica/known-wipes', 'the latest 1,024']],
  'failed members that a newcomer is told of': [
    ['networkdb/replica/peers/failure-reports', 'a limited number of reports'],
    ['networkdb/replica/peers/failure-reports', 'a report ends when'],
  ],
  // The page counts anew at each refresh.
  'The page lists 1,000 tables, and counts the rest': [
    ['tools/page/page', 'counts those beyond its limit'],
  ],
  // The loop yields again once the prefix fits.
  'A call fails with `ERR_STORE_FAILED` if its answer has more than 16 MiB or 65,536 keys': [
    ['coordination/etcd/follow', 'a prefix with more than 65,536 keys fails'],
    ['coordination/etcd/follow', 'can no longer list its prefix, and goes on afterwards'],
  ],
  // A file with fewer tables is read.
  'One backup may have 100,000 tables': [['tools/cli/backup', 'too many tables']],
  // When a peer's memory closes the gaps, the ranges merge and the doubt ends.
  'ranges of serial numbers, which record the lasting writes that a member has seen': [
    ['networkdb/store/version-vectors', 'at the limit of ranges'],
  ],
  // The latest logout holds at another member, and so does that of a real session.
  'logouts of unknown sessions': [['drivers/express-session/logouts', 'the oldest give way']],
  // With one receiver fewer, the next message has a route.
  'receivers of one message': [['networkdb/messages/channels/routes', 'the limit of 1,024']],
  // Once the receiver has room, the next message arrives.
  'wait for a confirmation, with `afterWrites`': [
    ['networkdb/messages/after-writes', 'what cannot follow its writes'],
  ],
  // Calls of the forgotten service still reach its server.
  'services whose servers `callAny()` remembers': [
    ['networkdb/messages/services/call-any', 'beyond 4,096 services'],
  ],
  // Every call gets its reply.
  'replies queued for one caller and service': [
    ['networkdb/messages/services/back-pressure', 'no faster than their replies leave'],
  ],
  // The next request has all its fields.
  'tracing headers of a request or message': [
    ['networkdb/tracing/events', 'headers beyond 10 KiB'],
  ],
  // The next message has its headers.
  "headers queued, with `onSlow: 'drop'`": [
    ['networkdb/messages/channels/drop', 'headers take no room'],
  ],
  // Once names have ended, the next service gets one.
  'names in one metric': [['tools/diagnostics/operation-metrics', 'metrics name 100 services']],
  // The next call gets its reply.
  'requests and replies queued on all links': [
    ['networkdb/messages/services/back-pressure', 'beyond 512 MiB a reply is dropped'],
  ],
  // The dropped lane carries the next item.
  'queued on one link': [[LINKS, 'above 64 MiB the largest lane is dropped']],
  // The next item reopens the connection.
  'idle connections': [[LINKS, 'an idle link closes its connection']],
  // The items of the refused members arrive.
  links: [[PARTS, 'keeps 4,096 links']],
  // Every member gets its stream.
  'streams to members without a link': [[PARTS, '32 streams at once']],
  // The messages that waited or were reset are sent, and the joins have their tables.
  'connections of bulk syncs to one peer': [
    ['networkdb/replication/sync/sync-streams', 'only so many at once'],
    ['networkdb/replication/sync/many-networks', 'joiners take turns'],
  ],
  // All members show all entries, and nothing waits.
  'corrections waiting after a conflict or restart': [[OWNERS, 'thousands of pending rewrites']],
  // The owner rewrites every entry in the end.
  'notices of conflicts to owners': [
    ['networkdb/replication/conflicts/owner-notices', 'beyond a burst of 1,000'],
  ],
  // A shorter payload arrives.
  'payload of a ping delegate': [[PARTS, 'a ping payload above 256 bytes']],
  // The reader gets the next event.
  'unread in `events()`': [
    ['memberlist/events/event-stream', 'a slow reader loses the oldest events'],
  ],
  // All broadcasts that waited are sent.
  'packets to one member': [['memberlist/gossip/gossip', 'paced by packets per member']],
  // All refused members join.
  'inbound streams, without open links and queries': [
    ['cluster/join/join', 'busy or at its stream limit'],
  ],
  // The next request is served, and the members agree.
  'memory of incoming requests': [
    ['memberlist/cluster/floods', 'concurrent requests buffer at most'],
  ],
  // The new answer counts.
  "addresses that have called this member's key revoked": [
    ['cluster/keys/shut-out', 'the oldest of 4,097 answers'],
  ],
  'seed addresses whose last answer is remembered': [[PARTS, 'the oldest of 8,193 seeds']],
  // After the flood, a message that is 30 s old is accepted.
  'packets remembered against replays': [['memberlist/replay-guard', 'a full nonce cache']],
  // The refused client gets its answer.
  'A node answers 16 queries at once': [['cluster/queries/queries', 'at most sixteen queries']],
  // The agent connects again.
  'heartbeats, states and rejected requests': [[GUARDS, 'too many heartbeats or states']],
  // The agents get the view and later changes.
  'one view of a table': [['add-ons/gateway/subscriptions', 'arrives when it has shrunk']],
  // The agent gets the latest value.
  'changes for a slow agent': [[GUARDS, 'a slow reader gets a snapshot']],
  // The gateway has room again.
  'handshakes at once': [[GUARDS, 'limited in total and per address']],
  // The same client reads the next answer.
  'An answer must begin within 3 s and end within 30 s': [
    ['coordination/etcd/client', 'an oversized response is rejected'],
  ],
  // The same store then takes a lock with a shorter name.
  "A request must fit into etcd's `--max-request-bytes`": [
    ['coordination/etcd/with-etcd/store', 'a lock name is refused if etcd finds it too large'],
    ['coordination/kubernetes/leases', 'a Lease that is too large is refused at once'],
  ],
  // The next request, which is within the limit, is answered.
  'headers of a request to `proxy()`': [
    ['add-ons/registry/proxy/requests', 'may have 999 headers'],
  ],
  'headers of an answer to `proxy()`': [['add-ons/registry/proxy/answers', 'may have 999 headers']],
  '`proxy()` gateways that a request may pass': [
    ['add-ons/registry/proxy/requests', 'may have passed seven gateways'],
  ],
  // The file is read once it fits.
  'a file of seeds or keys': [['runtime/node/files', 'a file above 1 MiB is refused']],
  // The next packet is delivered.
  packet: [['memberlist/cluster/upstream-bugs-unreported', 'a packet inflates to at most 1 MiB']],
  // The join works with a smaller state.
  'push/pull': [['memberlist/push-pull/push-pull', 'and a later join works']],
  "For `--check`, a node keeps up to 32 codecs for each of a network's first 1,000 lasting tables":
    [['tools/cli/settings', 'a member judges the first 1,000 tables of a network']],
  // A file of that size is read.
  'A file of settings may have 16 MiB': [
    ['tools/cli/settings-file', 'and one of that size is read'],
  ],
  // The next command is checked.
  "A node's codecs run for at most 30 s for one command, and check no value above `limits.maxValueBytes`":
    [['tools/cli/verdicts', 'run for 30 s for one command, and again for the next']],
  // The value is checked once there is room.
  "A schema checks no JSON with more than 64 levels or about 45,000 objects, or that could use up the node's free memory":
    [['tools/cli/verdicts', 'could use up the memory, until there is room']],
};
