// The compiler checks most of this file.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Table, TableCodec } from '../../../src/index.ts';
import { json } from '../../../src/index.ts';
import { simulate } from '../../../src/simulator/index.ts';

/** A Standard Schema that declares its types, as those of zod and Valibot do. */
function schemaOf<Input, Output>(convert: (input: Input) => Output) {
  const standard: {
    validate(value: unknown): { value: Output };
    readonly types?: { input: Input; output: Output } | undefined;
  } = { validate: (value) => ({ value: convert(value as Input) }) };
  return { '~standard': standard };
}

type Same<A, B> = [A, B] extends [B, A] ? true : false;

const Flag = schemaOf((flag: { on: boolean; percent?: number }) => ({ percent: 100, ...flag }));
const Hosts = schemaOf((text: string) => text.split(','));

test("a table takes its schema's input, and returns its output", async () => {
  await simulate({}, async (world) => {
    const network = await (await world.spawn()).db.joinNetwork('shop');
    const flags = network.table('flags', json(Flag));
    flags.create('payouts', { on: true });
    flags.update('payouts', { on: true });
    flags.set('payouts', { on: false });
    assert.equal(flags.get('payouts')?.percent satisfies number | undefined, 100);
    // @ts-expect-error -- neither the input nor the output
    flags.set('other', { percent: 1 });

    const pools = network.table('pools', json(Hosts));
    pools.set('web', 'a,b');
    assert.deepEqual(pools.get('web') satisfies string[] | undefined, ['a', 'b']);
    assert.throws(() => pools.set('web', ['a']), { code: 'ERR_TABLE_CODEC' });

    const Plan = schemaOf((plan: { tier: 'free' | 'paid'; tags: string[]; seats?: number }) => ({
      seats: 1,
      ...plan,
    }));
    network.table('plans', json(Plan)).set('ann', { tier: 'free', tags: ['new'] });

    const counts = network.table('counts', json(schemaOf((value: unknown) => Number(value))));
    // @ts-expect-error -- an input of unknown must not turn off the check
    counts.set('n', {});
  });
});

test('such a table and its codec still pass for those of the output type, and the other way round', async () => {
  await simulate({}, async (world) => {
    const network = await (await world.spawn()).db.joinNetwork('shop');
    let codec = json(Hosts);
    let pools = network.table('pools', codec);
    true satisfies Same<Parameters<typeof pools.set>[1], string[]>;
    const read = <T>(table: Table<T>): T | undefined => table.get('web');
    pools.set('web', 'a');
    assert.deepEqual(read(pools) satisfies string[] | undefined, ['a']);

    const plain: TableCodec<string[]> = json();
    codec = plain;
    const inferred: Table<string[]> = network.table('pools', json());
    pools = inferred;
    pools.set('web', ['b']);
    assert.deepEqual(network.table('pools', codec).get('web'), ['b']);
  });
});

test('a fake of its writes gets the output type without an annotation', async () => {
  await simulate({}, async (world) => {
    const network = await (await world.spawn()).db.joinNetwork('shop');
    const flags = network.table('flags', json(Flag));
    const written: { on: boolean; percent: number }[] = [];
    const record: typeof flags.set = (_key, flag) => void written.push(flag);
    const set = flags.set.bind(flags);
    flags.set = (key, flag, options) => {
      record(key, flag);
      assert.equal(flag.percent.toFixed(), '5');
      set(key, flag, options);
    };
    flags.set('payouts', { on: true, percent: 5 });
    assert.deepEqual(written, [flags.get('payouts')]);
    // @ts-expect-error -- a misspelt field must not pass for an omitted one
    set('payouts', { on: true, precent: 5 });
  });
});

test('a generic call in a write infers the output type, and either of two tables can be written to', async () => {
  await simulate({}, async (world) => {
    const network = await (await world.spawn()).db.joinNetwork('shop');
    const load = <T = unknown>(text: string): Promise<T> => Promise.resolve(JSON.parse(text) as T);
    const flags = network.table('flags', json(Flag));
    flags.set('payouts', await load('{ "on": true }'));
    const Trial = schemaOf((flag: { on: boolean; days?: number }) => ({ days: 7, ...flag }));
    for (const table of [flags, network.table('trials', json(Trial))])
      table.set('search', { on: false, percent: 1, days: 1 });
    assert.deepEqual([...flags.keys()], ['payouts', 'search']);
  });
});
