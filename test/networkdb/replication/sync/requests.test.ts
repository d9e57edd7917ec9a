// How a node's bulk sync requests end, and what operators learn of that.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { queryObjects } from 'node:v8';

import {
  MAX_PEER_SYNCS,
  PeerSyncs,
} from '../../../../src/networkdb/replication/sync/sync-stats.ts';
import { slow } from '../../../support/slow.ts';
import type { ScriptedNode } from './scripted-node.ts';
import { GO, names, nodeWith, only, UNREACHABLE } from './scripted-node.ts';

/** Sends a request. @returns its outcomes so far */
function request(node: ScriptedNode, peer: string, network = 'prod'): string[] {
  const outcomes: string[] = [];
  node.bulkSync.request(peer, [network], 'all', (error) => outcomes.push(error?.code ?? 'ok'));
  return outcomes;
}

const ENDS: Record<string, (node: ScriptedNode) => void> = {
  ok: (node) => node.answerSync(only(node.syncs())),
  ERR_DIAL_FAILED: (node) => only(node.syncs()).end(UNREACHABLE),
  ERR_STREAM_CLOSED: (node) => only(node.syncs()).end(new Error('EPIPE')),
  ERR_TIMEOUT: (node) => {
    only(node.syncs()).end(null);
    node.run(30_000);
  },
  ERR_STREAM_LIMIT: (node) => {
    only(node.syncs()).end(null);
    node.bulkSync.dropped('a');
  },
  ERR_MEMBER_UNKNOWN: (node) => {
    const { end } = only(node.syncs());
    node.remove('a');
    end(UNREACHABLE);
  },
  ERR_CLOSED: (node) => {
    only(node.syncs()).end(null);
    node.close();
  },
};

for (const [outcome, end] of Object.entries(ENDS)) {
  test(`a request that ends with ${outcome} is reported, counted and logged once, and leaves no timer`, () => {
    const node = nodeWith(['a']);
    const logs: string[] = [];
    const log = (level: string) => (_: unknown, text: string) => logs.push(`${level} ${text}`);
    Object.assign(node.state, { logger: { debug: log('debug'), warn: log('warn') } });
    const outcomes = request(node, 'a');
    end(node);
    const kind = { ok: 'ok', ERR_TIMEOUT: 'timedOut' }[outcome] ?? 'failed';
    const counted = ['ok', 'failed', 'timedOut'].filter((name) => node.count(`sync.${name}`) > 0);
    assert.deepEqual([outcomes, counted, node.clock.pendingCount], [[outcome], [kind], 0]);
    const ofPeer = Object.entries(node.bulkSync.peerSyncs.snapshot()['a'] ?? {});
    assert.equal(only(ofPeer.filter(([, count]) => count === 1))[0], kind);
    assert.ok(node.count('sync.bytes') > 0);
    const last = { ok: ['debug tables: a bulk sync has ended'], ERR_CLOSED: [] }[outcome];
    assert.deepEqual(logs, [
      'debug tables: a bulk sync begins',
      ...(last ?? ['warn tables: a bulk sync failed']),
    ]);
  });
}

test('an answer that overtakes the end of its request leaves no timer', () => {
  const node = nodeWith(['a']);
  const outcomes = request(node, 'a');
  const { end, numbers = [] } = only(node.syncs());
  node.receiveSync('a', { numbers });
  end(null);
  assert.deepEqual([outcomes, node.clock.pendingCount], [['ok'], 0]);
});

test('a request to a node that is unknown or has left fails, but not within the call, and sends nothing', () => {
  const node = nodeWith(['left']);
  node.remove('left', 'depart');
  const outcomes = [request(node, 'left'), request(node, 'unknown')];
  assert.deepEqual(outcomes.flat(), []);
  assert.deepEqual(node.syncs(), []);
  assert.deepEqual(outcomes.flat(), ['ERR_MEMBER_UNKNOWN', 'ERR_MEMBER_UNKNOWN']);
});

test("a request fails at once when another node speaks from its peer's address", () => {
  const node = nodeWith(['a']);
  const outcomes = request(node, 'a');
  only(node.syncs()).end(null);
  const { address, metadata } = node.record('a');
  node.state.replica.admit({ name: 'successor', address, metadata });
  node.receiveSync('successor');
  assert.deepEqual(outcomes, ['ERR_MEMBER_UNKNOWN']);
});

test('a large request ends with the first chunk that cannot be written', () => {
  const node = nodeWith(['a']);
  node.fill(3, { value: 'x'.repeat(300_000) });
  const outcomes = request(node, 'a');
  node.answerComparison(only(node.comparisons()), { lacks: [0b111] });
  only(node.syncs()).end(UNREACHABLE);
  assert.deepEqual([outcomes, node.syncs()], [['ERR_DIAL_FAILED'], []]);
});

test('each chunk of an answer is progress, and gives the peer the whole timeout again', () => {
  const node = nodeWith(['a']);
  const outcomes = request(node, 'a');
  only(node.syncs()).end(null);
  node.run(20_000);
  assert.equal(node.bulkSync.hasProgressed('a', 0), false);
  node.receiveSync('a', { time: 0 });
  assert.equal(node.bulkSync.hasProgressed('a', 0), true);
  node.run(29_000);
  assert.deepEqual(outcomes, []);
  node.run(1_000);
  assert.deepEqual(outcomes, ['ERR_TIMEOUT']);
});

test('a message from Go ends a request if it is later, and omits no network that the two share', () => {
  const node = nodeWith(['a'], GO);
  const outcomes = request(node, 'a', 'prod');
  for (const { end } of node.syncs()) end(null);
  node.receiveSync('a', { time: 1 });
  node.receiveSync('a', { networks: [] });
  assert.deepEqual(outcomes, []);
  node.receiveSync('a');
  assert.deepEqual([outcomes, node.clock.pendingCount], [['ok'], 0]);
});

test('times that are far ahead are refused once a whole sync has arrived', () => {
  const node = nodeWith(['a']);
  node.receiveSync('a', { time: 0 });
  assert.equal(node.state.tableClock.judge(2 ** 51), 'ok');
  node.receiveSync('a');
  assert.equal(node.state.tableClock.judge(2 ** 51), 'jump');
});

test('pushes are counted by their outcome', () => {
  const node = nodeWith(['a']);
  const outcomes: unknown[] = [];
  for (const error of [null, UNREACHABLE]) {
    node.bulkSync.tell({ peer: 'a', networks: ['prod'], owners: [] }, (it) => outcomes.push(it));
    only(node.syncs()).end(error);
  }
  assert.deepEqual(outcomes, [null, UNREACHABLE]);
  assert.deepEqual([node.count('sync.told'), node.count('sync.tellFailed')], [1, 1]);
});

test('the statistics keep the peers that have synced last', () => {
  const syncs = new PeerSyncs();
  for (const peer of [...names(MAX_PEER_SYNCS), 'm0', 'new']) syncs.note(peer, 'ok', 1);
  const kept = syncs.snapshot();
  assert.deepEqual([Object.keys(kept).length, kept['m0']?.ok, kept['m1']], [1_024, 2, undefined]);
});

slow('a node keeps nothing for the peers whose requests have ended', () => {
  const node = nodeWith(names(200));
  const before = queryObjects(Set, { format: 'count' });
  for (const peer of names(200)) {
    request(node, peer);
    node.answerSync(only(node.syncs()));
  }
  assert.ok(queryObjects(Set, { format: 'count' }) - before < 50);
  assert.deepEqual(node.syncs(), []);
});
