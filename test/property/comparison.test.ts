// A known member sends well-formed comparisons and checksums whose fields are extreme or inconsistent.
import assert from 'node:assert/strict';

import type { ComparedRange, ComparedKeyspace, Comparison } from '../../src/codec/index.ts';
import {
  asKeyspace,
  decodeComparison,
  decodeGossip,
  GOSSIP_TYPE,
  MAX_COMPARED_IDS,
} from '../../src/codec/index.ts';
import { CHECKSUM_BUCKETS } from '../../src/networkdb/replica/peers/attachments.ts';
import { keyspacesOf } from '../../src/networkdb/store/keyspaces.ts';
import { comparisonBytes } from '../../src/networkdb/replication/compare/client.ts';
import { sample, SeededRandom } from '../../src/runtime/index.ts';
import type { FakeNode } from '../../testkit/peers/fake-membership.ts';
import { FakeCluster, view } from '../../testkit/peers/fake-membership.ts';
import { PLAIN } from '../../testkit/plain-write.ts';
import { slow, smallOr } from '../support/slow.ts';

/** Three seeds in a row have all sizes of tables. */
const SEEDS = smallOr(3, 6);
const STEPS = 60;

const UINT32S = [0, 1, 33, 2 ** 31, 2 ** 32 - 1];
const KEYSPACES = ['prod', 'prod', ...keyspacesOf('prod'), 'unknown', '__proto__'];

/** Owners and times are in the order of ranges. */
const OWNERS = ['\0', 'a', 'b', 'liar', 'z'.repeat(2_000), ''];
const TIMES = [0, 1, 50, 2 ** 39, 2 ** 41, 2 ** 53 - 1, 2n ** 53n, 2n ** 64n - 1n];
const POSITIONS = OWNERS.flatMap((owner) => TIMES.map((time) => ({ owner, time })));

/** Draws the fields of messages. */
class Lies {
  readonly #random: SeededRandom;

  constructor(seed: number) {
    this.#random = new SeededRandom(seed);
  }

  pick<T>(values: readonly T[]): T {
    return sample(this.#random, values, 1)[0] as T;
  }

  checksum(): Uint8Array {
    const length = this.pick([0, 1, 8, 8, 4 * CHECKSUM_BUCKETS, 4 * CHECKSUM_BUCKETS + 1]);
    return new Uint8Array(length).fill(this.pick([0, 255]));
  }

  comparison(isAnswer: boolean, number = this.pick(UINT32S)): Partial<Comparison> {
    const length = this.pick([0, 1, 1, 1, 2, 6]);
    const keyspaces = Array.from({ length }, () => this.#keyspace(isAnswer));
    const hasEntries = this.pick([false, false, true]);
    return { isAnswer, number, settled: this.pick(TIMES), hasEntries, keyspaces };
  }

  #keyspace(isAnswer: boolean): ComparedKeyspace {
    const pool = this.pick([true, true, false])
      ? POSITIONS.filter(({ time }) => typeof time === 'number')
      : POSITIONS;
    const drawn = sample(this.#random, pool, this.pick([0, 1, 1, 3, 30]));
    const sorted = pool.filter((position) => drawn.includes(position));
    const positions = this.pick([sorted, sorted, sorted, drawn]);
    const ranges = positions.map((position): ComparedRange => {
      const usual = isAnswer ? 'differs' : 'ids';
      const kind = this.pick(['same', 'checksum', 'ids', 'differs', usual, usual] as const);
      const [hash, count] = [this.pick(UINT32S), this.pick(UINT32S)];
      const hashes = kind === 'checksum' ? this.#hashes(1) : this.#hashes();
      return { ...position, kind, hash, count, hashes, late: this.#hashes() };
    });
    return { name: asKeyspace(this.pick(KEYSPACES)), ranges, timeTotal: this.pick(UINT32S) };
  }

  #hashes(pairs = this.pick([0, 0, 1, MAX_COMPARED_IDS])): number[] {
    return new Array<number>(2 * pairs).fill(this.pick(UINT32S) | 0);
  }
}

/** Stores a write at some members, without gossip. The first of them owns it. */
function store(holders: readonly [FakeNode, ...FakeNode[]], key: string): void {
  const [{ engine, localName: owner }] = holders;
  const time = engine.state.tableClock.increment();
  const version = { ...PLAIN, time, owner, isDeleted: false, value: 'x' };
  for (const holder of holders)
    holder.engine.state.replica.write(
      { keyspace: asKeyspace('prod'), table: 't', key },
      version,
      0,
      'remote',
    );
}

/** Makes a member answer every comparison request with lies. */
function answerWithLies(liar: FakeNode, lies: Lies): { count: number } {
  const { events, state } = liar.engine;
  const answers = { count: 0 };
  const handle = events.onUserMessage.bind(events);
  events.onUserMessage = (bytes, from) => {
    const { type, data } = decodeGossip(bytes);
    if (type !== GOSSIP_TYPE.comparison) return handle(bytes, from);
    const { node, isAnswer, number, keyspaces } = decodeComparison(data);
    if (isAnswer || keyspaces.length === 0) return;
    answers.count += 1;
    liar.sendPackets([node], comparisonBytes(state, lies.comparison(true, number)));
  };
  return answers;
}

for (let seed = 1; seed <= SEEDS; seed += 1) {
  slow(`honest members keep their state and converge while a member lies, seed ${seed}`, () => {
    const lies = new Lies(seed);
    const cluster = new FakeCluster({ seed });
    const nodes = cluster.startOn('prod', ['a', 'b', 'liar']) as [FakeNode, FakeNode, FakeNode];
    const [a, b, liar] = nodes;
    // Repairs skip ranges only in large tables, and only many attachments have buckets.
    const size = seed % 3 === 0 ? 600 : 60;
    for (let i = 0; i < size; i += 1) store(nodes, `k${i}`);
    if (seed % 3 === 1) for (let i = 0; i < 65; i += 1) b.engine.joinNetwork(`other${i}`);
    const before = view(a);
    const answers = answerWithLies(liar, lies);
    const { repairs, events, state } = a.engine;
    const send = repairs.server.send.bind(repairs.server);
    repairs.server.send = (peer, entries, done) => {
      assert.equal(new Set(entries).size, entries.length, 'an answer repeats entries');
      send(peer, entries, done);
    };
    const tell = (fields: Partial<Comparison>): void => {
      const bytes = comparisonBytes(liar.engine.state, fields);
      events.onUserMessage(bytes, lies.pick([liar.address, undefined]));
    };
    const steps = [
      () => tell(lies.comparison(false)),
      () => tell(lies.comparison(false)),
      () => tell(lies.comparison(true)),
      () => tell({ ...lies.comparison(false), keyspaces: [] }),
      () => repairs.hurry('liar'),
      () => events.probeAnswered('liar', lies.checksum()),
      () => b.engine.events.mergeRemoteState(events.differingState(lies.checksum())),
    ];
    for (let i = 0; i < STEPS; i += 1) {
      lies.pick(steps)();
      cluster.clock.runFor(lies.pick([0, 5, 50, 600]));
    }
    assert.ok(answers.count > 0);
    assert.deepEqual([view(a), view(b)], [before, before]);

    store([a], 'fromA');
    store([b], 'fromB');
    cluster.clock.runFor(40_000);
    const after = { ...before, fromA: 'x', fromB: 'x' };
    assert.deepEqual([view(a), view(b)], [after, after]);
    assert.deepEqual(events.stateSum(), b.engine.events.stateSum());
    assert.deepEqual(state.attachments.holders('prod'), ['a', 'b', 'liar']);
    assert.ok(state.tableClock.time < 10_000, 'a lie has moved the clock');
  });
}
