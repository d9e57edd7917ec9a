import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Table, TableIndex, TableOptions } from '../../../../src/index.ts';
import { json } from '../../../../src/index.ts';
import { randomBelow, SeededRandom } from '../../../../src/runtime/index.ts';
import type { SimNode, World } from '../../../../src/simulator/index.ts';
import { simulate } from '../../../../src/simulator/index.ts';
import { quickOr, seedsUpTo } from '../../../support/slow.ts';

/*
 * Members write at random to every kind of table, while they are partitioned, crash, leave and join, and their dates
 * jump. Each index is compared with a scan of its table. Some are read at every step, and others so seldom that many
 * changes lie between two reads.
 */

interface Machine {
  readonly labels: readonly string[];
}

const KINDS: Record<string, TableOptions> = {
  owned: {},
  lasting: { lifetime: 'network', cache: true },
  leased: { ttlMs: 8_000 },
  sessions: { lifetime: 'network', ttlMs: 8_000 },
};
/** The order of the last two differs between UTF-8 and UTF-16. */
const LABELS = ['', 'a', 'a/b', 'gpu', '\uffff', '😀'];
const KEYS = Array.from({ length: 24 }, (_, at) => `${LABELS[at % LABELS.length]}${at}`);

function termsOf({ labels }: Machine): string | readonly string[] | undefined {
  return labels.length > 1 ? labels : labels[0];
}

function assertAgrees(index: TableIndex<Machine>, table: Table<Machine>, where: string): number {
  const all = [...table.entries()];
  const lists = LABELS.map((label) => all.filter(({ value }) => value.labels.includes(label)));
  const terms = LABELS.filter((_, at) => lists[at]!.length > 0);
  const expected = [lists, terms, terms, terms.length];
  const found = LABELS.map((label) => index.get(label));
  const actual = [found, LABELS.filter((label) => index.has(label)), index.keys(), index.size];
  // Comparing texts is several times as fast.
  if (JSON.stringify(actual) !== JSON.stringify(expected))
    assert.deepEqual(actual, expected, where);
  return all.length;
}

class Member {
  readonly node: SimNode;
  readonly tables: {
    table: Table<Machine>;
    often: TableIndex<Machine>;
    seldom: TableIndex<Machine>;
  }[];
  isJoined = true;

  private constructor(node: SimNode, tables: Table<Machine>[]) {
    this.node = node;
    this.tables = tables.map((table) => ({
      table,
      often: table.index(termsOf),
      seldom: table.index(termsOf),
    }));
  }

  static async join(node: SimNode): Promise<Member> {
    const network = await node.db.joinNetwork('fleet');
    const tables = Object.entries(KINDS).map(([name, kind]) =>
      network.table(name, json<Machine>(), kind),
    );
    return new Member(node, tables);
  }
}

class Play {
  readonly seen = { entries: 0, failures: 0, expired: 0, rejoins: 0, heard: 0 };
  readonly #world: World;
  readonly #random: SeededRandom;
  readonly #members: Member[] = [];

  constructor(world: World, seed: number) {
    this.#world = world;
    this.#random = new SeededRandom(seed);
  }

  async run(steps: number): Promise<void> {
    for (const node of this.#world.nodes) await this.#admit(node);
    const faults = this.#faults();
    for (let step = 0; step < steps; step += 1) {
      for (let count = 0; count < 6; count += 1) this.#write(this.#pick(this.#members));
      this.#check(`at step ${step}, after the writes`);
      // Each fault lasts long enough for members to be declared failed.
      if (step % 10 === 9) await faults[Math.floor(step / 10) % faults.length]!();
      this.#check(`at step ${step}, after the fault`);
      await this.#world.sleep(this.#pick([1, 200, 2_000, 4_000]));
    }
  }

  #faults(): (() => unknown)[] {
    const members = this.#members;
    return [
      () => this.#world.partition([[this.#pick(members).node.name]]),
      () => this.#world.heal(),
      async () => {
        const member = this.#pick(members);
        member.isJoined = false;
        member.node.db.network('fleet')!.leave();
        this.#check('after a leave');
        await this.#world.sleep(this.#pick([0, 3_000]));
        const joined = member.node.db.joinNetwork('fleet');
        this.#check('during a join');
        await joined;
        member.isJoined = true;
        this.seen.rejoins += 1;
      },
      () => {
        // No timer runs in between, so the store expires nothing.
        const { node } = this.#pick(members);
        for (const offsetMs of [4_000, 20_000, 2_000, 0]) {
          node.setDateOffset(offsetMs);
          this.#check(`with a date that is ${offsetMs} ms ahead`);
        }
      },
      async () => {
        const [{ node }] = members.splice(randomBelow(this.#random, members.length), 1) as [Member];
        if (this.#pick([true, false])) node.crash();
        else await node.stop();
        await this.#admit(await this.#world.spawn());
      },
    ];
  }

  async #admit(node: SimNode): Promise<void> {
    const member = await Member.join(node);
    node.db.on('fail', () => (this.seen.failures += 1));
    for (const { table, often } of member.tables) {
      table.subscribe((change) => {
        if (change.kind === 'delete' && change.isExpired === true) this.seen.expired += 1;
        if ((this.seen.heard += 1) % 8 !== 0 || !this.#members.includes(member)) return;
        try {
          assertAgrees(often, table, `${node.name}, ${table.name}, inside a listener`);
        } catch (error) {
          this.#world.fail(error);
        }
      });
    }
    this.#members.push(member);
  }

  #write({ tables, isJoined }: Member): void {
    if (!isJoined) return;
    const [{ table }, key] = [this.#pick(tables), this.#pick(KEYS)];
    const call = this.#pick(['set', 'set', 'set', 'touch', 'delete']);
    const labels = Array.from({ length: this.#pick([0, 1, 1, 3]) }, () => this.#pick(LABELS));
    if (call === 'delete') table.delete(key, { ifPresent: true });
    else if (call === 'touch' && KINDS[table.name]!.ttlMs !== undefined) table.touch(key);
    else table.set(key, { labels });
  }

  #check(when: string): void {
    for (const { node, tables } of this.#members) {
      for (const { table, often, seldom } of tables) {
        const where = `${node.name}, ${table.name}, ${when}`;
        this.seen.entries += assertAgrees(often, table, where);
        if (randomBelow(this.#random, 30) === 0) assertAgrees(seldom, table, `seldom: ${where}`);
      }
    }
  }

  #pick<Item>(items: readonly Item[]): Item {
    return items[randomBelow(this.#random, items.length)]!;
  }
}

// @shows reads-2
test('an index agrees with a scan through partitions, expiry, failed owners and new joins', async () => {
  for (const seed of seedsUpTo(9)) {
    await simulate({ seed, nodes: 3 }, async (world) => {
      const play = new Play(world, seed);
      await play.run(quickOr(55, 105));
      for (const [what, count] of Object.entries(play.seen))
        assert.ok(count > 0, `seed ${seed} had no ${what}`);
    });
  }
});
