// Which members get a write from one node, and by which way, when some links or packets fail.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { oneMember } from '../../../../src/networkdb/replication/spread/groups.ts';
import type { EventPath } from '../../../../src/networkdb/replication/spread/router.ts';
import { slow } from '../../../support/slow.ts';
import { BareRouter, GO, LARGE, locationOf } from './bare-router.ts';

const ON_LINKS = { route: 'links' } as const;

/** A node whose group is only itself and `a`. The zones `x` and `y` have 16 members each. */
function inGroups(): BareRouter {
  const node = new BareRouter(ON_LINKS, ['a']);
  for (const zone of ['x', 'y'])
    node.add(
      Array.from({ length: 16 }, (_, at) => `${zone}${at + 10}`),
      { zone },
    );
  return node;
}

test('a large write is counted if it has recipients, and takes no transport with bulk-only', () => {
  const nodes = [
    new BareRouter({}, ['a']),
    new BareRouter(),
    new BareRouter({ oversize: 'bulk-only' }, ['a']),
  ];
  for (const node of nodes) node.set('k', LARGE);
  assert.deepEqual(
    nodes.map((node) => [
      node.waysOf('k'),
      node.counted('oversize.events'),
      node.counted('oversize.bulkOnly'),
    ]),
    [
      [['link a'], 1, 0],
      [[], 0, 0],
      [[], 0, 1],
    ],
  );
});

test('a Go member that appears just after a large write is sent our entries', () => {
  const node = new BareRouter();
  node.set('k', LARGE);
  node.add(['go'], GO);
  node.run(1_000);
  assert.deepEqual(node.told, ['go']);
});

test('a node that is alone queues no write, and keeps none for a flush', () => {
  const node = new BareRouter();
  node.set('k');
  assert.deepEqual([node.router.gossip.size.own, node.router.numbers.kept('prod')], [0, []]);
});

test('a write that takes links ends the gossip of an older write to its key', () => {
  const own = new BareRouter({}, ['a']);
  own.set('k');
  own.set('k', LARGE);
  assert.deepEqual(own.waysOf('k'), ['link a']);
});

test('a received write is gossiped on only if its sender may not reach everybody', () => {
  const paths: EventPath[] = ['gossip', 'bulk-sync', 'straight', 'stream', 'link', 'repair'];
  for (const [other, relayed] of [
    [{}, ['gossip', 'bulk-sync']],
    [GO, ['gossip', 'bulk-sync', 'stream', 'link', 'repair']],
  ] as const) {
    const node = new BareRouter({}, ['a']);
    node.add(['b'], other);
    const isRelayed = (path: EventPath): boolean => {
      node.router.relay(node.received(path), path);
      return node.waysOf(path).includes('packets');
    };
    assert.deepEqual(paths.filter(isRelayed), relayed);
    assert.equal(node.counted('relayed'), relayed.length);
  }
});

test('the entries of a sync are not relayed while the relay queue is long', () => {
  const node = new BareRouter({}, ['a', 'b']);
  Object.assign(node.router.gossip, { relayLength: () => 20_000 });
  node.router.relay(node.received('k'), 'bulk-sync');
  assert.deepEqual([node.waysOf('k'), node.counted('relay.skipped')], [[], 1]);
});

test('the writes of other members make a keyspace busy, but not those of a sync or repair', () => {
  for (const [path, way] of [
    ['link', 'link a'],
    ['repair', 'packets'],
    ['bulk-sync', 'packets'],
  ] as const) {
    const node = new BareRouter({}, ['a']);
    for (let at = 0; at < 10; at += 1) node.router.relay(node.received(`${at}`), path);
    node.set('k');
    assert.deepEqual(node.waysOf('k'), [way], path);
  }
});

test("a large value from Go's bulk sync is passed on to everybody but its owner", () => {
  const node = new BareRouter({}, ['b']);
  node.add(['a'], GO);
  node.router.relay(node.received('k', LARGE), 'bulk-sync');
  assert.deepEqual([node.waysOf('k'), node.counted('oversize.events')], [['link b'], 1]);
});

test('a write is forwarded to the named members, but not back to its sender', () => {
  const node = new BareRouter({}, ['a', 'b', 'c']);
  node.router.forward(node.received('k'), { zone: '', from: '', to: 'c' }, 'a');
  assert.deepEqual([node.waysOf('k'), node.counted('relayed')], [['link b'], 1]);
});

test('a third member takes a write around a broken link, unless it has taken a detour or is for a suspect or Go', () => {
  const node = new BareRouter({}, ['a', 'b']);
  node.links.unreachable.add('b');
  node.set('k', LARGE);
  assert.deepEqual(node.waysOf('k'), ['link a', 'link a for b..b', 'stream b']);
  node.router.forward(node.received('last leg'), oneMember('b'), 'a');
  assert.deepEqual(node.waysOf('last leg'), ['stream b']);
  node.suspects.add('b');
  node.add(['go'], GO);
  node.set('later', LARGE);
  assert.deepEqual(
    [node.waysOf('later'), node.counted('sent.detours')],
    [['link a', 'stream b', 'stream go'], 1],
  );
});

test('a flush sends gossiped writes over the links, and through a third member where a link is broken', () => {
  const node = new BareRouter({}, ['a', 'b']);
  node.set('k');
  node.run(20);
  node.links.unreachable.add('b');
  node.router.kept.beforeFlush('prod', ['a', 'b']);
  assert.deepEqual(node.waysOf('k'), ['link a', 'link a for b..b']);
});

test('in a large network a write goes to one member of each other group, and a later flush sends it again if it is small', () => {
  const node = inGroups();
  node.set('small');
  assert.deepEqual(node.waysOf('small'), ['link a', 'link x11 for ..', 'link y11 for ..']);
  node.set('large', LARGE);
  const before = [node.waysOf('small').length, node.waysOf('large').length];
  node.router.kept.beforeFlush('prod', ['x11', 'y11']);
  assert.deepEqual(node.waysOf('small').slice(before[0]), ['link x11', 'link y11']);
  assert.equal(node.waysOf('large').length, before[1]);
});

test('another member forwards a write to its group if the first one is silent, unreachable or gone', () => {
  const faults: Record<string, (node: BareRouter) => unknown> = {
    silent: (node) => node.run(1_240),
    unreachable: ({ links, router }) => {
      links.unreachable.add('x11');
      router.outboxes.dialFailed('x11', 'prod');
    },
    gone: (node) => {
      node.state.replica.fail(node.record('x11'));
      node.router.memberGone('x11');
    },
  };
  for (const [what, fault] of Object.entries(faults)) {
    const node = inGroups();
    for (const names of [node.links.mute, node.links.clogged]) names.add('x11');
    node.set('k');
    node.waysOf('k', 1);
    fault(node);
    assert.deepEqual(node.waysOf('k', 50), ['link x10 for ..'], what);
  }
});

test('each member of a group gets its own copy if none of them can forward', () => {
  const node = inGroups();
  node.add(['z1', 'z2'], { zone: 'z' });
  for (const name of ['z1', 'z2']) node.links.unreachable.add(name);
  node.set('k', LARGE);
  assert.deepEqual(node.waysOf('k').slice(-2), ['stream z1', 'stream z2']);
});

test('if the third member of a detour falls silent too, another one takes over', () => {
  const node = new BareRouter({}, ['a', 'b', 'c']);
  node.links.unreachable.add('c');
  node.links.mute.add('a');
  node.set('k', LARGE);
  node.waysOf('k');
  assert.deepEqual(node.waysOf('k', 1_300), ['link b for a..a', 'link b for c..c']);
});

test('only the first megabyte of the writes to a silent member takes a detour', () => {
  const node = new BareRouter({}, ['a', 'b']);
  node.links.mute.add('b');
  for (const key of ['x', 'y', 'z']) node.set(key, 600_000);
  node.run(1_300);
  assert.equal(node.counted('sent.detours'), 2);
});

test('without a third member, a few small writes to a silent member are gossiped, but not a burst', () => {
  for (const [count, ways] of [
    [1, ['packets']],
    [300, []],
  ] as const) {
    const node = new BareRouter(ON_LINKS, ['a']);
    node.links.mute.add('a');
    for (let at = 0; at < count; at += 1) node.set(`${at}`);
    node.waysOf('0');
    assert.deepEqual(node.waysOf('0', 1_300), ways);
  }
});

test('the queued writes for a link that cannot be opened go by stream, also after this node has left', () => {
  const node = new BareRouter({}, ['a']);
  node.links.clogged.add('a');
  node.set('k', LARGE);
  node.state.store.remove(node.state.store.get(locationOf('k').keyspace, 't', 'k')!);
  node.links.unreachable.add('a');
  node.router.outboxes.dialFailed('a', 'prod');
  assert.deepEqual(node.waysOf('k'), ['stream a']);
});

test('if streams fail too, a small write is gossiped and a large one is counted as failed', () => {
  const node = new BareRouter(ON_LINKS, ['a']);
  node.links.clogged.add('a');
  node.refusing.add('a');
  node.set('small');
  node.set('large', LARGE);
  node.run(1);
  node.links.hear('a');
  node.links.unreachable.add('a');
  node.router.outboxes.dialFailed('a', 'prod');
  assert.deepEqual(
    [node.waysOf('small', 4_000), node.counted('oversize.failed')],
    [['packets', 'stream a'], 1],
  );
});

/** Queues more writes than packets should carry. */
function burst(write: (key: string) => void): void {
  for (let at = 0; at < 70; at += 1) write(`${at}`);
}

slow('a burst of own writes takes streams to members without a link that works', () => {
  const [current, older] = [new BareRouter({}, ['a']), new BareRouter()];
  current.links.unreachable.add('a');
  older.add(['a'], GO);
  for (const node of [current, older]) {
    burst((key) => node.set(key, 1_000));
    assert.deepEqual(node.waysOf('0'), ['stream a']);
  }
});

test("with route 'gossip' a burst stays in packets", () => {
  const node = new BareRouter({ route: 'gossip' }, ['a']);
  burst((key) => node.set(key, 1_000));
  assert.deepEqual(node.waysOf('0'), ['packets']);
});

test('of the backlogs of other members, one from packets is relayed and one from a sync is not', () => {
  for (const [path, ways] of [
    ['gossip', ['packets']],
    ['bulk-sync', []],
  ] as const) {
    const node = new BareRouter({}, ['a', 'b']);
    burst((key) => node.router.relay(node.received(key, 1_000), path));
    assert.deepEqual(node.waysOf('0'), ways, path);
  }
});

test('nothing queued is sent after a stop, after the network is closed, or to a member that is gone', () => {
  const endings: Record<string, (node: BareRouter) => void> = {
    stop: ({ router }) => router.stop(),
    close: ({ state }) => state.attachments.dropOwn('prod'),
    gone: ({ router }) => router.memberGone('a'),
  };
  for (const [what, end] of Object.entries(endings)) {
    const node = new BareRouter({ batchMs: 10 }, ['a']);
    node.set('k', LARGE);
    end(node);
    assert.deepEqual(node.waysOf('k'), [], what);
  }
});

test('a member that joins again needs a new reconciliation', () => {
  const node = new BareRouter(ON_LINKS, ['a']);
  node.set('k');
  const outbox = node.router.outboxes.of('prod', 'a');
  assert.equal(outbox.progress.lastGap(1), 0);
  node.state.replica.detach('a', 'prod', 2);
  node.attach('a');
  assert.equal(outbox.progress.lastGap(1), 1);
});
