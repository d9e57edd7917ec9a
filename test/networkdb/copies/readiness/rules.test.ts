// The rules for becoming ready, in orders of events that a whole cluster produces only by chance.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { rejectingSeed, silentHost } from '../../../../src/cluster/join/blockers.ts';
import { simulate } from '../../../../src/simulator/index.ts';
import { MAX_OTHERS } from '../../../../src/networkdb/replication/sync/join-sync.ts';
import { TransportError } from '../../../../src/runtime/index.ts';
import { CACHE_MS, scene, SILENT, STALE } from './scene.ts';

test('a node is not ready while a sync runs, and logs when it becomes ready', () => {
  const { clock, cluster, did, standing, sync } = scene();
  standing.review();
  assert.equal(standing.reason, 'its first sync is running');
  cluster.isSyncing = true;
  sync();
  assert.equal(standing.reason, 'a sync is running');
  cluster.isSyncing = false;
  standing.review();
  assert.deepEqual([standing.reason, did.logged, clock.pendingCount], [null, ['ready'], 0]);
});

test('a ready member is asked for its tables once at a time, and after a failure only a second later', () => {
  const { answer, clock, cluster, did, own, standing, sync } = scene();
  cluster.members.set('a', 'ready');
  sync({ asked: ['a'], missed: ['a'] });
  clock.runFor(2_500);
  answer(new TransportError('ERR_STREAM_CLOSED', 'closed'));
  assert.deepEqual([did.fetches.length, standing.lacksTables], [1, true]);
  clock.runFor(1_000);
  assert.equal(did.fetches.length, 2);
  answer();
  assert.deepEqual([standing.value, standing.lacksTables, own.hasMetPeers], ['ready', false, true]);
});

test('a node whose only peer was asked in vain does not found the network', () => {
  const { cluster, standing, sync } = scene();
  cluster.members.set('a', 'joining');
  sync({ asked: ['a'], missed: ['a'] });
  assert.equal(standing.reason, 'no member has sent the tables');
});

test('among members that all start, a node fetches from each, up to a limit, before it is ready', () => {
  for (const count of [3, MAX_OTHERS + 5]) {
    const { answer, cluster, did, standing, sync } = scene();
    for (let at = 0; at < count; at += 1) cluster.members.set(`m${at}`, 'joining');
    sync();
    const expected = Math.min(count, MAX_OTHERS);
    for (let at = 0; at < expected; at += 1) answer();
    const asked = new Set(did.fetches.map(({ member }) => member));
    assert.deepEqual([standing.value, asked.size], ['ready', expected]);
  }
});

test('a seed that refuses the node starts its wait for DNS anew', () => {
  const { clock, cluster, standing, sync } = scene();
  cluster.blockers = [STALE];
  sync();
  clock.runFor(CACHE_MS - 2_000);
  cluster.blockers = [rejectingSeed('x', 'another key', false)];
  clock.runFor(1_000);
  cluster.blockers = [STALE];
  clock.runFor(CACHE_MS - 1_000);
  assert.equal(standing.cause, 'seeds');
  clock.runFor(1_000);
  assert.equal(standing.value, 'ready');
});

test('after an outage of DNS the seeds are asked a few more times, however long the node had waited', () => {
  const { clock, cluster, standing, sync } = scene();
  cluster.blockers = [STALE];
  sync();
  clock.runFor(CACHE_MS - 1_000);
  cluster.blockers = [SILENT];
  clock.runFor(5_000);
  cluster.blockers = [STALE];
  clock.runFor(2_000);
  assert.equal(standing.cause, 'seeds');
});

test('waiting networks ask for answers of the seeds, and are ready as soon as the seeds answer', () => {
  const { clock, cluster, joinAnother, standings, sync } = scene();
  cluster.blockers = [STALE];
  sync();
  joinAnother();
  clock.runFor(3_000);
  assert.equal(standings.seedWait?.waitedMs, 3_000);
  cluster.blockers = [];
  standings.reviewSoon();
  clock.runFor(1);
  assert.deepEqual([standings.isAnyJoining, standings.seedWait], [false, null]);
});

/** A node that has the tables of `near`, and has waited a while for three silent hosts. */
function onSmallerSide(): ReturnType<typeof scene> {
  const it = scene();
  it.cluster.members.set('near', 'ready');
  it.cluster.blockers = ['x', 'y', 'z'].map((host) => silentHost(host, 'unanswered'));
  it.sync({ readySources: ['near'] });
  it.clock.runFor(200_000);
  assert.match(it.standing.reason ?? '', /^more seeds are silent \(x, y, z\) than ready/);
  it.cluster.blockers = [];
  return it;
}

test('after a partition, a node fetches from every member of the other side, ready or not', () => {
  const { answer, clock, cluster, did, standing } = onSmallerSide();
  cluster.members.set('x', 'ready').set('y', 'joining');
  cluster.unknown = ['z'];
  clock.runFor(1_000);
  answer();
  answer();
  clock.runFor(10_000);
  assert.equal(standing.value, 'joining');
  cluster.members.set('z', 'ready');
  cluster.unknown = [];
  clock.runFor(1_000);
  answer();
  assert.deepEqual(did.fetches.map(({ member }) => member).sort(), ['x', 'y', 'z']);
  assert.equal(standing.value, 'ready');
});

/** A node that has just got the tables of the only member in reach, with two failed members on silent hosts. */
function besideFailures() {
  const it = scene();
  it.cluster.members.set('a', 'ready');
  it.cluster.failed.add('x').add('y');
  it.cluster.blockers = ['x', 'y'].map((host) => silentHost(host, 'unasked'));
  it.sync({ asked: ['a'], readySources: ['a'] });
  assert.equal(it.standing.value, 'joining');
  it.cluster.blockers = [];
  return it;
}

test('a node fetches from the other side also if the partition heals in its first second', () => {
  const { answer, cluster, did, standing } = besideFailures();
  cluster.failed.clear();
  cluster.members.set('x', 'ready').set('y', 'ready');
  standing.review();
  assert.equal(standing.value, 'joining');
  answer();
  answer();
  assert.deepEqual(did.fetches.map(({ member }) => member).sort(), ['x', 'y']);
  assert.equal(standing.value, 'ready');
});

test('failed members whose hosts answer in the first second do not delay a node', () => {
  const { did, standing } = besideFailures();
  standing.review();
  assert.deepEqual([standing.value, did.fetches], ['ready', []]);
});

test('if the other side of a partition shows no member, a node gives it a few seconds', () => {
  const { clock, standing } = onSmallerSide();
  clock.runFor(2_000);
  assert.equal(standing.value, 'joining');
  clock.runFor(1_000);
  assert.equal(standing.value, 'ready');
});

test('a node that bootstrapped that meets an older cluster joins again, and needs the tables of the member that showed it', () => {
  const { answer, clock, cluster, did, standing, sync } = scene();
  sync();
  clock.runFor(5_000);
  cluster.members.set('follower', 'ready').set('older', 'ready');
  standing.heardOfReady('older', 60_000, true);
  clock.runFor(100);
  assert.deepEqual([standing.joiningMs, did.fetches.map(({ member }) => member)], [100, ['older']]);
  sync({ readySources: ['follower'] });
  assert.equal(standing.value, 'joining');
  answer();
  assert.equal(standing.value, 'ready');
});

test('a node that bootstrapped gives way only once, and does not wait for its seeds again', () => {
  const { clock, cluster, standing, sync } = scene();
  sync();
  cluster.blockers = [SILENT];
  standing.heardOfReady('older', 60_000, true);
  assert.equal(standing.value, 'joining');
  clock.runFor(1);
  standing.heardOfReady('older', 60_000, true);
  assert.equal(standing.value, 'ready');
});

test('a node that gets its name back announces itself, and trusts no tables that it had before', () => {
  const { clock, cluster, did, standing, standings, sync } = scene();
  cluster.members.set('a', 'ready').set('b', 'joining');
  sync({ asked: ['a', 'b'], readySources: ['a'] });
  sync({ asked: ['b'] });
  cluster.isNameHeld = true;
  standings.joinAllAgain();
  assert.deepEqual([standing.cause, did.syncs.length], ['name', 0]);
  const { announcements } = did;
  cluster.isNameHeld = false;
  cluster.members.delete('a');
  cluster.failed.add('a');
  standings.joinAllAgain();
  clock.runFor(1);
  assert.deepEqual([did.announcements - announcements, did.syncs.length], [1, 1]);
  assert.equal(standing.reason, 'it waits for tables from b');
  did.fetches.at(-1)?.answer(null);
  assert.equal(standing.value, 'ready', 'a member of the earlier join is not waited for');
});

test('leaving a network ends its wait at once, and leaves nothing of it behind', async () => {
  const { clock, own, standing, standings } = scene();
  standing.review();
  const ready = standing.ready({});
  own.isLeaving = true;
  standings.end('n');
  assert.deepEqual([standings.of('n'), clock.pendingCount], [undefined, 0]);
  await assert.rejects(ready, { code: 'ERR_NETWORK_NOT_JOINED' });
});

test('a node that became ready between two retries still retries when it has to join again', () => {
  const { clock, cluster, standing, sync } = scene();
  standing.review();
  sync();
  cluster.isSyncing = true;
  standing.joinAgain();
  clock.runFor(500);
  cluster.isSyncing = false;
  clock.runFor(1_000);
  assert.equal(standing.value, 'ready');
});

test('the member that showed an older cluster is not needed for a later join', () => {
  const { answer, clock, cluster, standing, sync } = scene();
  sync();
  cluster.members.set('follower', 'ready').set('older', 'ready');
  standing.heardOfReady('older', 60_000, true);
  clock.runFor(100);
  answer();
  assert.equal(standing.value, 'ready');
  standing.joinAgain();
  sync({ readySources: ['follower'] });
  assert.equal(standing.value, 'ready');
});

test('ready() of a closed node rejects at once', async () => {
  await simulate({ nodes: 0 }, async (world) => {
    const { db } = await world.spawn();
    const network = await db.joinNetwork('n');
    await db.close();
    await assert.rejects(network.ready({ timeoutMs: 1_000 }), { code: 'ERR_CLOSED' });
  });
});

test("a ready member's tables lift a refusal, but a copy from one that is not ready does not", () => {
  const { cluster, standing, sync } = scene();
  cluster.blockers = [rejectingSeed('x', 'another key', false)];
  standing.gotCopy();
  sync();
  assert.equal(standing.cause, 'refused');
  cluster.members.set('a', 'ready');
  sync({ readySources: ['a'] });
  assert.equal(standing.value, 'ready');
});
