import assert from 'node:assert/strict';
import { test } from 'node:test';

import { MAX_INCARNATION } from '../../../src/memberlist/members/precedence.ts';
import { hostToBytes } from '../../../src/runtime/index.ts';
import { alive, dead, ClaimsBench, startId, suspect } from '../../support/claims-bench.ts';

type State = 'unknown' | 'alive' | 'suspect' | 'dead' | 'left';

/** A bench with node `a` at incarnation 5 in a state, at 10.0.0.2, start id 1. */
function bench(state: State): ClaimsBench {
  const cluster = new ClaimsBench();
  if (state === 'unknown') return cluster;
  cluster.claims.alive(alive('a', 5));
  if (state === 'suspect') cluster.claims.suspect(suspect('a', 5, 'first'));
  if (state === 'dead') cluster.claims.dead(dead('a', 5));
  if (state === 'left') cluster.claims.dead(dead('a', 5, 'a'));
  cluster.forget();
  return cluster;
}

/** Claim, state afterwards, events, and what is queued for gossip. */
type Cell = [claim: string, after: string, events: string[], queued: string[]];

const TABLE: Record<State, Cell[]> = {
  unknown: [
    ['alive 1', 'alive 1', ['join a'], ['alive a 1']],
    ['alive 0', 'unknown', [], []],
    ['suspect 1', 'unknown', [], []],
    ['dead 1', 'unknown', [], []],
    ['leave 1', 'unknown', [], []],
  ],
  alive: [
    ['alive 6', 'alive 6', [], ['alive a 6']],
    ['alive 5', 'alive 5', [], []],
    ['alive 4', 'alive 5', [], []],
    ['suspect 6', 'suspect 6', ['suspect a'], ['suspect a 6']],
    ['suspect 5', 'suspect 5', ['suspect a'], ['suspect a 5']],
    ['suspect 4', 'alive 5', [], []],
    ['dead 6', 'dead 6', ['fail a'], ['dead a 6']],
    ['dead 5', 'dead 5', ['fail a'], ['dead a 5']],
    ['dead 4', 'alive 5', [], []],
    ['leave 5', 'left 5', ['leave a'], ['dead a 5']],
    ['leave 4', 'alive 5', [], []],
  ],
  suspect: [
    ['alive 6', 'alive 6', [], ['alive a 6']],
    ['alive 5', 'suspect 5', [], []],
    ['alive 4', 'suspect 5', [], []],
    ['suspect 5', 'suspect 5', [], []],
    ['suspect 4', 'suspect 5', [], []],
    ['dead 5', 'dead 5', ['fail a'], ['dead a 5']],
    ['dead 4', 'suspect 5', [], []],
    ['leave 5', 'left 5', ['leave a'], ['dead a 5']],
  ],
  dead: [
    ['alive 6', 'alive 6', ['join a'], ['alive a 6']],
    ['alive 5', 'dead 5', [], []],
    ['alive 4', 'dead 5', [], []],
    ['suspect 6', 'dead 5', [], []],
    ['suspect 4', 'dead 5', [], []],
    ['dead 6', 'dead 5', [], []],
    ['dead 4', 'dead 5', [], []],
    ['leave 6', 'dead 5', [], []],
  ],
  left: [
    ['alive 6', 'alive 6', ['join a'], ['alive a 6']],
    ['alive 5', 'left 5', [], []],
    ['suspect 6', 'left 5', [], []],
    ['dead 6', 'left 5', [], []],
    ['leave 6', 'left 5', [], []],
  ],
};

function apply(cluster: ClaimsBench, claim: string): void {
  const [kind, number] = claim.split(' ');
  const incarnation = Number(number);
  if (kind === 'alive') cluster.claims.alive(alive('a', incarnation));
  if (kind === 'suspect') cluster.claims.suspect(suspect('a', incarnation));
  if (kind === 'dead') cluster.claims.dead(dead('a', incarnation));
  if (kind === 'leave') cluster.claims.dead(dead('a', incarnation, 'a'));
}

for (const [state, cells] of Object.entries(TABLE)) {
  test(`each claim has the expected effect on a node that is ${state}`, () => {
    for (const [claim, after, events, queued] of cells) {
      const cluster = bench(state as State);
      apply(cluster, claim);
      const what = `${state} and ${claim}`;
      assert.equal(cluster.stateOf('a'), after, what);
      assert.deepEqual(cluster.events, events, what);
      assert.deepEqual(cluster.queued(), queued, what);
      assert.equal(cluster.nudges, queued.length, `${what}: fresh news is announced to gossip`);
    }
  });
}

test('a new node is stored as it was claimed', () => {
  const cluster = new ClaimsBench();
  const claim = alive('a', 3, { metadata: Uint8Array.of(1, 2), port: 99 });
  cluster.claims.alive(claim);
  const record = cluster.record('a');
  assert.deepEqual(record.address, { host: '10.0.0.2', port: 99 });
  assert.deepEqual(record.metadata, Uint8Array.of(1, 2));
  assert.deepEqual(record.startId, startId(1));
  assert.equal(cluster.parts.table.size, 2);
});

test('a newer incarnation in the same state keeps the time of the last state change', () => {
  const cluster = bench('alive');
  const since = cluster.record('a').stateChangedAt;
  cluster.clock.runFor(1000);
  cluster.claims.alive(alive('a', 6));
  assert.equal(cluster.record('a').stateChangedAt, since);
  cluster.claims.dead(dead('a', 6));
  assert.equal(cluster.record('a').stateChangedAt, since + 1000);
});

test('changed metadata emits update, and a return at a new address emits only join', () => {
  const cluster = bench('alive');
  cluster.claims.alive(alive('a', 6, { metadata: Uint8Array.of(1) }));
  assert.deepEqual(cluster.events, ['update a']);
  cluster.claims.dead(dead('a', 6, 'a'));
  cluster.claims.alive(alive('a', 7, { port: 8000, startId: startId(2) }));
  assert.deepEqual(cluster.events, ['update a', 'leave a', 'join a']);
});

test('a suspect that refutes is a member again without a join', () => {
  const cluster = bench('suspect');
  cluster.claims.alive(alive('a', 6));
  assert.deepEqual(cluster.events, []);
  cluster.clock.runFor(100_000);
  assert.equal(cluster.stateOf('a'), 'alive 6', 'the timer is off');
});

test('a suspect that refuted can be suspected again with a full timeout', () => {
  const cluster = bench('suspect');
  cluster.claims.alive(alive('a', 6));
  cluster.clock.runFor(3000);
  cluster.claims.suspect(suspect('a', 6, 'first'));
  assert.equal(cluster.stateOf('a'), 'suspect 6');
  cluster.clock.runFor(3999);
  assert.equal(cluster.stateOf('a'), 'suspect 6');
  cluster.clock.runFor(1);
  assert.equal(cluster.stateOf('a'), 'dead 6');
});

test('an unrefuted suspicion ends in a dead broadcast', () => {
  const cluster = bench('suspect');
  cluster.clock.runFor(3999);
  assert.equal(cluster.stateOf('a'), 'suspect 5');
  cluster.clock.runFor(1);
  assert.equal(cluster.stateOf('a'), 'dead 5');
  assert.deepEqual(cluster.events, ['fail a']);
  assert.deepEqual(cluster.queued(), ['dead a 5']);
});

test('each independent confirmation, up to the expected number, is relayed and shortens the timeout', () => {
  const cluster = new ClaimsBench();
  for (const name of ['b', 'c', 'd', 'e']) {
    cluster.claims.alive(
      alive(name, 1, { address: hostToBytes('10.0.1.1'), port: name.charCodeAt(0) }),
    );
  }
  cluster.claims.alive(alive('a', 5));
  cluster.claims.suspect(suspect('a', 5, 'b'));
  cluster.forget();
  cluster.claims.suspect(suspect('a', 5, 'b'));
  assert.deepEqual(cluster.queued(), [], 'the first accuser again');
  cluster.claims.suspect(suspect('a', 5, 'c'));
  assert.deepEqual(cluster.queued(), ['suspect a 5']);
  cluster.clock.runFor(9_000);
  assert.equal(cluster.stateOf('a'), 'suspect 5');
  cluster.forget();
  cluster.claims.suspect(suspect('a', 5, 'd'));
  assert.deepEqual(cluster.queued(), ['suspect a 5']);
  cluster.clock.runFor(999);
  assert.equal(cluster.stateOf('a'), 'suspect 5', 'a late confirmation leaves time to refute');
  cluster.clock.runFor(501);
  assert.equal(cluster.stateOf('a'), 'dead 5');
  cluster.forget();
  cluster.claims.suspect(suspect('a', 5, 'e'));
  assert.deepEqual(cluster.queued(), []);
});

test('a suspicion that expires with too few confirmations is counted', () => {
  const cluster = new ClaimsBench({ suspicion: { mult: 3 } });
  for (const name of ['b', 'c', 'd']) cluster.claims.alive(alive(name, 1));
  cluster.claims.suspect(suspect('b', 1));
  cluster.clock.runFor(60_000);
  assert.equal(cluster.stateOf('b'), 'dead 1');
  assert.equal(cluster.parts.counters.get('suspicions.unconfirmed'), 1);
});

test('the local node refutes every current accusation with a higher incarnation', () => {
  const cells: [string, (cluster: ClaimsBench) => void, string, number][] = [
    ['suspect of now', (r) => r.claims.suspect(suspect('me', 1)), 'alive 2', 1],
    ['suspect of later', (r) => r.claims.suspect(suspect('me', 8)), 'alive 9', 1],
    ['dead of now', (r) => r.claims.dead(dead('me', 1)), 'alive 2', 1],
    ['leave we did not say', (r) => r.claims.dead(dead('me', 4, 'me')), 'alive 5', 1],
    ['suspect of before', (r) => r.claims.suspect(suspect('me', 0)), 'alive 1', 0],
    ['dead of before', (r) => r.claims.dead(dead('me', 0)), 'alive 1', 0],
  ];
  for (const [what, accuse, after, score] of cells) {
    const cluster = new ClaimsBench();
    accuse(cluster);
    assert.equal(cluster.stateOf('me'), after, what);
    assert.equal(cluster.parts.awareness.score, score, what);
    assert.deepEqual(
      cluster.queued(),
      score === 0 ? [] : [`alive me ${after.split(' ')[1]}`],
      what,
    );
    assert.deepEqual(cluster.events, [], what);
  }
});

test('a wrong alive claim about the local node is refuted and does not overwrite its record', () => {
  const ours = { address: hostToBytes('10.0.0.1') };
  const cluster = new ClaimsBench();
  const { startId: ownStart } = cluster.record('me');
  const claim = { ...ours, startId: ownStart };
  cluster.claims.alive(alive('me', 1, claim));
  assert.equal(cluster.stateOf('me'), 'alive 1', 'our own echo');
  cluster.claims.alive(alive('me', 1, { ...claim, metadata: Uint8Array.of(6) }));
  assert.equal(cluster.stateOf('me'), 'alive 2', 'other metadata');
  cluster.claims.alive(alive('me', 9, claim));
  assert.equal(cluster.stateOf('me'), 'alive 10', 'a number we never used');
  cluster.claims.alive(alive('me', 10, ours));
  assert.equal(cluster.stateOf('me'), 'alive 11', 'another start in our place');
  cluster.claims.alive(alive('me', 3, ours));
  assert.equal(cluster.stateOf('me'), 'alive 11', 'old news');
  assert.equal(cluster.record('me').metadata.length, 0);
  assert.deepEqual(cluster.record('me').startId, ownStart);
  assert.equal(cluster.asked.length, 0);
});

test('the local name at another address is a conflict if that address answers', () => {
  for (const incarnation of [1, 50]) {
    const cluster = new ClaimsBench();
    cluster.claims.suspect(suspect('me', 10));
    cluster.forget();
    cluster.claims.alive(alive('me', incarnation));
    assert.deepEqual(
      cluster.asked.map(({ name, endpoint }) => [name, endpoint.host]),
      [['me', '10.0.0.2']],
    );
    cluster.asked[0]!.answer(true);
    assert.deepEqual(cluster.events, ['conflict me 10.0.0.2']);
    assert.deepEqual(cluster.shown, []);
    assert.equal(cluster.stateOf('me'), 'alive 11');
    assert.deepEqual(cluster.queued(), []);
  }
});

test('the local name at an old address that does not answer is not a conflict', () => {
  const cluster = new ClaimsBench();
  cluster.claims.alive(alive('me', 50));
  cluster.asked[0]!.answer(false);
  assert.deepEqual(cluster.events, []);
  assert.equal(cluster.stateOf('me'), 'alive 1');
});

// @shows malicious-1
test('an accusation at the maximum incarnation cannot be refuted and warns once a minute', () => {
  const cluster = new ClaimsBench();
  cluster.claims.suspect(suspect('me', MAX_INCARNATION));
  cluster.claims.suspect(suspect('me', MAX_INCARNATION));
  assert.equal(cluster.stateOf('me'), 'alive 1');
  assert.deepEqual(cluster.events, ['WARN_INCARNATION_EXHAUSTED']);
  assert.deepEqual(cluster.queued(), []);
  cluster.claims.suspect(suspect('me', 1));
  assert.equal(cluster.stateOf('me'), 'alive 2', 'lower ones still can');
  cluster.clock.runFor(60_000);
  cluster.claims.suspect(suspect('me', MAX_INCARNATION));
  assert.equal(cluster.events.length, 2);
});

test('incarnations near the maximum are counted', () => {
  const cluster = new ClaimsBench();
  cluster.claims.alive(alive('a', MAX_INCARNATION - 65_536));
  assert.equal(cluster.parts.counters.get('claims.highIncarnation'), 0);
  cluster.claims.alive(alive('b', MAX_INCARNATION - 65_535));
  assert.equal(cluster.parts.counters.get('claims.highIncarnation'), 1);
});

test('a node that restarts in place is accepted once its incarnation is newer', () => {
  const cluster = bench('alive');
  cluster.claims.alive(alive('a', 1, { startId: startId(2), metadata: Uint8Array.of(1) }));
  assert.equal(cluster.stateOf('a'), 'alive 5', 'it does not know its number yet');
  cluster.claims.alive(alive('a', 6, { startId: startId(2), metadata: Uint8Array.of(1) }));
  assert.equal(cluster.stateOf('a'), 'alive 6');
  assert.deepEqual(cluster.record('a').startId, startId(2));
  assert.deepEqual(cluster.events, ['update a']);
  assert.deepEqual(cluster.asked, []);
});

const THERE = { address: hostToBytes('10.0.0.3'), startId: startId(2) };

test('a live name at a new endpoint replaces the old one once that fails a direct probe', () => {
  for (const state of ['alive', 'suspect'] as const) {
    const cluster = bench(state);
    cluster.claims.alive(alive('a', 1, THERE));
    assert.equal(cluster.record('a').address.host, '10.0.0.2', 'not before it was asked');
    assert.deepEqual(
      cluster.asked.map(({ name, endpoint }) => [name, endpoint.host]),
      [['a', '10.0.0.2']],
    );
    cluster.asked[0]!.answer(false);
    assert.equal(cluster.stateOf('a'), 'alive 1');
    assert.equal(cluster.record('a').address.host, '10.0.0.3');
    assert.deepEqual(cluster.events, ['fail a', 'join a'], 'what the old one held goes with it');
    assert.deepEqual(cluster.queued(), ['alive a 1']);
    cluster.clock.runFor(100_000);
    assert.equal(cluster.stateOf('a'), 'alive 1', 'no timer of the old one is left');
  }
});

test('a live name at a new endpoint is a conflict while the old one answers', () => {
  const cluster = bench('alive');
  cluster.claims.alive(alive('a', 9, THERE));
  cluster.asked[0]!.answer(true);
  assert.equal(cluster.stateOf('a'), 'alive 5');
  assert.equal(cluster.record('a').address.host, '10.0.0.2');
  assert.deepEqual(cluster.events, ['conflict a 10.0.0.3']);
  assert.deepEqual(cluster.shown, ['alive a 9 to 10.0.0.2'], 'so that the old one knows');
  assert.deepEqual(cluster.queued(), []);
});

test('only one check runs per name, and a conflict is reported once a minute', () => {
  const cluster = bench('alive');
  cluster.claims.alive(alive('a', 9, THERE));
  cluster.claims.alive(alive('a', 9, THERE));
  assert.equal(cluster.asked.length, 1);
  cluster.asked[0]!.answer(true);
  cluster.claims.alive(alive('a', 9, THERE));
  cluster.asked[1]!.answer(true);
  assert.equal(cluster.events.length, 1);
  cluster.clock.runFor(60_000);
  cluster.claims.alive(alive('a', 9, THERE));
  cluster.asked[2]!.answer(true);
  assert.equal(cluster.events.length, 2);
});

test('gossip about the old process during the check does not prevent its replacement', () => {
  const cluster = bench('alive');
  cluster.claims.alive(alive('a', 1, THERE));
  cluster.claims.alive(alive('a', 6));
  cluster.asked[0]!.answer(false);
  assert.equal(cluster.record('a').address.host, '10.0.0.3');
});

test('a check result is ignored if the process has changed in the meantime', () => {
  const cluster = bench('alive');
  cluster.claims.alive(alive('a', 1, THERE));
  cluster.claims.alive(alive('a', 6, { startId: startId(3) }));
  cluster.asked[0]!.answer(false);
  assert.equal(cluster.record('a').address.host, '10.0.0.2');
  assert.equal(cluster.stateOf('a'), 'alive 6');
});

test('a dead or left name at a new endpoint is replaced immediately, at any incarnation', () => {
  for (const state of ['dead', 'left'] as const) {
    const cluster = bench(state);
    cluster.claims.alive(alive('a', 1, THERE));
    assert.equal(cluster.stateOf('a'), 'alive 1');
    assert.equal(cluster.record('a').address.host, '10.0.0.3');
    assert.deepEqual(cluster.events, ['join a']);
    assert.deepEqual(cluster.asked, []);
  }
});

test('old gossip about a replaced process does not bring it back', () => {
  const cluster = bench('dead');
  cluster.claims.alive(alive('a', 1, THERE));
  cluster.forget();
  for (const incarnation of [1, 77]) {
    cluster.claims.alive(alive('a', incarnation));
    assert.equal(cluster.stateOf('a'), 'alive 1');
    assert.equal(cluster.record('a').address.host, '10.0.0.3');
    assert.deepEqual(cluster.record('a').addressBytes, hostToBytes('10.0.0.3'));
  }
  assert.deepEqual(cluster.queued(), []);
  assert.deepEqual(cluster.asked, []);
});

test('without start IDs, only a member that has left can move to a new address', () => {
  const none = { address: hostToBytes('10.0.0.3'), startId: new Uint8Array(0) };
  for (const state of ['alive', 'suspect', 'dead'] as const) {
    const cluster = bench(state);
    cluster.claims.alive(alive('a', 9, none));
    assert.equal(cluster.record('a').address.host, '10.0.0.2', state);
    assert.deepEqual(cluster.events, ['conflict a 10.0.0.3']);
  }
  const cluster = bench('left');
  cluster.claims.alive(alive('a', 1, none));
  assert.equal(cluster.stateOf('a'), 'alive 1');
});

test('both byte forms of one address are the same address, and the latest form is relayed', () => {
  const mapped = hostToBytes('::ffff:10.0.0.2');
  const bytes =
    mapped.length === 16 ? mapped : Uint8Array.from([...new Uint8Array(10), 255, 255, 10, 0, 0, 2]);
  const cluster = bench('alive');
  cluster.claims.alive(alive('a', 6, { address: bytes, startId: startId(1) }));
  assert.equal(cluster.stateOf('a'), 'alive 6');
  assert.deepEqual(cluster.events, []);
  assert.deepEqual(cluster.record('a').addressBytes, bytes);
  assert.deepEqual(cluster.record('a').address, { host: '10.0.0.2', port: 7946 });
  cluster.claims.alive(alive('a', 6));
  assert.deepEqual(
    cluster.record('a').addressBytes,
    hostToBytes('10.0.0.2'),
    'known news, other form',
  );
});

test('malformed claims are rejected and counted, and never stored or relayed', () => {
  const bad = [
    { address: hostToBytes('0.0.0.0') },
    { address: hostToBytes('224.0.0.1') },
    { address: hostToBytes('255.255.255.255') },
    { address: hostToBytes('::') },
    { address: Uint8Array.of(1, 2, 3) },
    { port: 0 },
    { versions: new Uint8Array(6) },
    { versions: Uint8Array.of(1, 5, 2) },
    { versions: Uint8Array.of(3, 2, 2, 0, 0, 0) },
    { versions: new Uint8Array(0) },
    { metadata: new Uint8Array(65_537) },
  ];
  for (const changes of bad) {
    const cluster = new ClaimsBench();
    cluster.claims.alive(alive('a', 1, changes));
    assert.equal(cluster.stateOf('a'), 'unknown', JSON.stringify(changes).slice(0, 80));
    assert.equal(cluster.parts.counters.get('claims.refused.malformed'), 1);
    assert.deepEqual(cluster.queued(), []);
  }
});

test('metadata too large for a packet is stored but not gossiped, and older claims are dropped', () => {
  const cluster = bench('alive');
  cluster.claims.suspect(suspect('a', 5));
  cluster.claims.alive(alive('a', 6, { metadata: new Uint8Array(60_000) }));
  assert.equal(cluster.record('a').metadata.length, 60_000);
  assert.deepEqual(cluster.queued(), []);
  assert.equal(cluster.parts.counters.get('claims.notGossiped'), 1);
});

test('the table takes no more nodes than its cap', () => {
  const cluster = new ClaimsBench({ limits: { maxMembers: 3 } });
  for (const name of ['a', 'b', 'c', 'd']) cluster.claims.alive(alive(name, 1));
  assert.equal(cluster.parts.table.size, 3);
  assert.equal(cluster.parts.counters.get('claims.refused.limit'), 2);
  cluster.claims.alive(alive('a', 2));
  assert.equal(cluster.stateOf('a'), 'alive 2', 'known ones go on');
});

test('leave marks the local node as left, broadcasts it and ignores later claims about the node', () => {
  const cluster = new ClaimsBench();
  let isTold = false;
  cluster.claims.leave(() => {
    isTold = true;
  });
  assert.equal(cluster.stateOf('me'), 'left 1');
  assert.deepEqual(cluster.events, ['leave me']);
  assert.equal(isTold, false);
  cluster.claims.alive(alive('me', 9, { address: hostToBytes('10.0.0.1') }));
  cluster.claims.suspect(suspect('me', 9));
  cluster.claims.dead(dead('me', 9));
  assert.equal(cluster.stateOf('me'), 'left 1');
  assert.equal(cluster.parts.awareness.score, 0);
  cluster.queued();
  for (let i = 0; i < 8; i += 1) cluster.queued();
  assert.equal(isTold, true);
});

test('a push/pull merges dead members as suspect and left members as left', () => {
  const cluster = bench('alive');
  const base = alive('x', 1);
  const record = (name: string, state: 'alive' | 'suspect' | 'dead' | 'left', incarnation = 5) => {
    const { address, port, metadata, versions, startId: id } = base;
    return { name, state, incarnation, address, port, metadata, versions, startId: id };
  };
  cluster.claims.alive(alive('b', 5));
  cluster.claims.alive(alive('c', 5));
  cluster.forget();
  cluster.claims.merge([
    record('a', 'dead'),
    record('b', 'left'),
    record('c', 'suspect'),
    record('new', 'alive', 3),
    record('gone', 'dead'),
    record('me', 'dead', 1),
  ]);
  assert.equal(cluster.stateOf('a'), 'suspect 5');
  assert.equal(cluster.stateOf('b'), 'left 5');
  assert.equal(cluster.stateOf('c'), 'suspect 5');
  assert.equal(cluster.stateOf('new'), 'alive 3');
  assert.equal(cluster.stateOf('gone'), 'unknown');
  assert.equal(cluster.stateOf('me'), 'alive 2');
  assert.deepEqual(cluster.events, ['suspect a', 'leave b', 'suspect c', 'join new']);
});

test('a merge applies records in their order', () => {
  const { address, port, metadata, versions, startId: id } = alive('a', 5);
  const at = { address, port, metadata, versions, startId: id };
  const newer = { ...at, name: 'a', state: 'alive', incarnation: 6 } as const;
  const deadOne = { ...at, name: 'a', state: 'dead', incarnation: 5 } as const;
  const first = bench('suspect');
  first.claims.merge([newer, deadOne]);
  assert.equal(first.stateOf('a'), 'alive 6');
  const second = bench('alive');
  second.claims.merge([deadOne, newer]);
  assert.equal(second.stateOf('a'), 'alive 6');
  assert.deepEqual(second.events, ['suspect a']);
});

test('announcing again emits update only if the metadata changed', () => {
  const cluster = new ClaimsBench();
  cluster.claims.announce(Uint8Array.of(1));
  assert.equal(cluster.stateOf('me'), 'alive 2');
  cluster.claims.announce(Uint8Array.of(1));
  assert.equal(cluster.stateOf('me'), 'alive 3');
  assert.deepEqual(cluster.events, ['update me']);
  assert.deepEqual(cluster.queued(), ['alive me 3'], 'the newer announcement replaced the older');
});

test('closing ends every suspicion', () => {
  const cluster = bench('suspect');
  cluster.claims.close();
  assert.equal(cluster.clock.pendingCount, 0);
});
