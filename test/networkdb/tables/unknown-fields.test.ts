// What a write does to the fields of the stored value that the writer's schema does not know.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';

import { json, type Schema } from '../../../src/index.ts';
import { withUnknownFields } from '../../../src/networkdb/replica/values/unknown-fields.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { slow } from '../../support/slow.ts';

type Fields = Record<string, unknown>;
type Check = (value: unknown) => unknown;

/** A schema that needs `on`, and strips all fields but that and these. */
const knowing =
  (...names: string[]) =>
  (value: unknown): Fields => {
    const fields = Object.entries(value as Fields);
    if (!fields.some(([name]) => name === 'on')) throw new TypeError('not a flag');
    return Object.fromEntries(fields.filter(([name]) => name === 'on' || names.includes(name)));
  };
const Flag = knowing('note');
const flagAs = (convert: (flag: Fields) => unknown) => (value: unknown) => convert(Flag(value));
const listOf = (check: Check) => (value: unknown) => (value as unknown[]).map(check);

function storedAfter(check: Check, stored: unknown, written: unknown): unknown {
  return JSON.parse(withUnknownFields(check, JSON.stringify(stored), JSON.stringify(written)));
}

test('a lasting value keeps its unknown fields when an older release writes it back, until it is deleted', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const network = await world.node('n1').db.joinNetwork('n');
    const older = network.table('flags', json(Flag), { lifetime: 'network' });
    const plain = network.table('flags', json(), { lifetime: 'network' });
    plain.set('k', { on: true, note: 'trial', percent: 5 });
    older.set('k', { on: false });
    older.update('k', { ...older.get('k')!, on: true });
    assert.deepEqual(plain.get('k'), { on: true, percent: 5 });
    older.delete('k');
    older.set('k', { on: true });
    assert.deepEqual(plain.get('k'), { on: true });
  });
});

test('a field that the schema reads is not kept, even if its result has another name or hides it', () => {
  class Hidden {
    readonly #note: unknown;
    constructor(flag: { note?: unknown }) {
      this.#note = flag.note;
    }
    toString(): string {
      return String(this.#note);
    }
  }
  const stored = { on: true, note: 'trial', percent: 5 };
  for (const [schema, expected] of [
    [flagAs(({ note, on }) => ({ on, text: note })), { on: false, percent: 5 }],
    [flagAs(({ note, on }) => ({ on, all: new Set([note]) })), { on: false, percent: 5 }],
    [flagAs((flag) => new Hidden(flag)), { on: false }],
    [(value: unknown) => value, { on: false }],
  ] as const)
    assert.deepEqual(storedAfter(schema, stored, { on: false }), expected);
});

test('a default that differs in each run does not cost the unknown fields', () => {
  let count = 0;
  const schema = flagAs((flag) => ({ ...flag, id: (count += 1) }));
  assert.deepEqual(storedAfter(schema, { on: true, percent: 5 }, { on: false }), {
    on: false,
    percent: 5,
  });
});

test('the items of a list keep their own unknown fields when they change, move, come or go', () => {
  for (const name of ['id', 'country']) {
    const schema = listOf(knowing(name));
    const item = (id: string, on: boolean, percent?: number) => ({
      [name]: id,
      on,
      ...(percent && { percent }),
    });
    const stored = [item('de', true, 1), item('fr', true, 2), item('it', true, 3)];
    for (const expected of [
      [item('de', true, 1), item('fr', false, 2), item('it', true, 3)],
      [item('it', false, 3), item('fr', false, 2), item('de', false, 1)],
      [item('es', true), item('it', false, 3)],
      [item('es', true), ...stored],
    ]) {
      assert.deepEqual(storedAfter(schema, stored, schema(expected)), expected);
    }
  }
});

test('an item without an id is known by its place, and one with another id is a new item', () => {
  const stored = [{ id: 1, on: true, percent: 5 }];
  assert.deepEqual(storedAfter(listOf(Flag), stored, [{ on: false }]), [
    { ...stored[0], on: false },
  ]);
  const replaced = [{ id: 2, on: true }];
  assert.deepEqual(storedAfter(listOf(knowing('id')), stored, replaced), replaced);
});

// @shows limit-15
test('no item gets the unknown fields of another', () => {
  const schema = listOf(knowing('email', 'role', 'userId', 'quota'));
  const [ann, bob] = [
    { on: true, email: 'ann' },
    { on: true, email: 'bob' },
  ];
  assert.deepEqual(storedAfter(schema, [{ ...ann, admin: true }], [bob]), [bob]);

  const roles = [
    { role: 'owner', ...ann, code: 1 },
    { role: 'viewer', ...bob, code: 2 },
  ];
  const swapped = [
    { role: 'viewer', ...ann },
    { role: 'owner', ...bob },
  ];
  assert.deepEqual(storedAfter(schema, roles, swapped), swapped);

  for (const [name, one, other] of [
    ['userId', 1, 2],
    ['quota', 1, 2],
    ['role', { id: 1 }, { id: 2 }],
  ] as const) {
    const stored = [{ on: true, name: 'Bob', [name]: one, admin: true }];
    const namesake = [{ on: true, name: 'Bob', [name]: other }];
    assert.deepEqual(storedAfter(listOf(knowing('name', name)), stored, namesake), namesake);
  }
});

test('an item is known by its name as the schema has changed it, and a field may be named like a method', () => {
  const schema = listOf((item) => {
    const { name, on } = item as { name: string; on: boolean };
    return { name: name.toLowerCase(), on };
  });
  const stored = [{ name: 'Ann', on: true, valueOf: 5 }];
  assert.deepEqual(storedAfter(schema, stored, [{ name: 'ann', on: false }]), [
    { name: 'ann', on: false, valueOf: 5 },
  ]);
});

test('the schema does not run for a write that drops nothing, and a few times for a long list', () => {
  let runs = 0;
  const schema = (value: unknown) => (
    (runs += 1),
    Array.isArray(value) ? value.map(Flag) : Flag(value)
  );
  storedAfter(schema, { on: true }, { on: false });
  const runsAtFirst = runs;
  const stored = Array.from({ length: 1_000 }, (_, at) => ({
    on: true,
    note: `${at}`,
    percent: at,
  }));
  assert.deepEqual(storedAfter(schema, stored, stored.map(Flag)), stored);
  assert.ok(runsAtFirst === 0 && runs <= 7, `${runsAtFirst} and ${runs} runs`);
});

slow(
  'an unknown field is found wherever it stands in a long list that is otherwise unchanged',
  () => {
    const written = Array.from({ length: 100 }, (_, id) => ({ on: true, id }));
    for (const { id } of written) {
      const stored = written.map((item) => (item.id === id ? { ...item, x: 1 } : item));
      assert.deepEqual(storedAfter(listOf(knowing('id')), stored, written), stored, `item ${id}`);
    }
  },
);

test('an unreadable value keeps its unknown fields only if it has all fields of the new one', () => {
  assert.deepEqual(storedAfter(Flag, { no: true, percent: 5 }, { on: true }), { on: true });
  const schema = flagAs((flag) => (assert.equal(typeof flag['on'], 'boolean'), flag));
  assert.deepEqual(storedAfter(schema, { on: 'half', note: 'trial', percent: 5 }, { on: true }), {
    on: true,
    percent: 5,
  });
});

test('a field that the schema checks is not kept, even if its result leaves it out', () => {
  const schema = flagAs(({ on, note = '' }) => (assert.equal(typeof note, 'string'), { on }));
  assert.deepEqual(storedAfter(schema, { on: true, note: 'secret', percent: 5 }, { on: true }), {
    on: true,
    percent: 5,
  });
});

/** A Standard Schema that reads only `on` and `note`, takes any `note`, and then converts the value. */
const libraryAs = (convert: (flag: Fields) => unknown) => ({
  '~standard': {
    validate: (value: unknown) => ({
      value: convert({ on: (value as Fields)['on'], note: (value as Fields)['note'] }),
    }),
  },
});

/** Shows `on`, and hides the rest of the value. */
class Guarded {
  readonly on: unknown;
  readonly #flag: Fields;
  constructor(flag: Fields) {
    this.on = flag['on'];
    this.#flag = flag;
  }
  note(): unknown {
    return this.#flag['note'];
  }
}
const HIDING = [
  (flag: Fields) => new Guarded(flag),
  (flag: Fields) => ({ on: flag['on'], all: new Map([['flag', new Guarded(flag)]]) }),
  (flag: Fields) => ({ on: flag['on'], isTrial: () => flag['note'] === 'trial' }),
];

/** What each schema leaves of a value with a `note` and a `percent`, when it writes one with neither. */
async function overwrittenBy(schemas: readonly Schema<unknown>[]): Promise<unknown[]> {
  const results: unknown[] = [];
  await simulate({ nodes: 1 }, async (world) => {
    const network = await world.node('n1').db.joinNetwork('n');
    const plain = network.table('flags', json(), { lifetime: 'network' });
    for (const schema of schemas) {
      plain.set('k', { on: true, note: 'trial', percent: 5 });
      network.table('flags', json(schema), { lifetime: 'network' }).set('k', { on: false });
      results.push(plain.get('k'));
    }
  });
  return results;
}

test('a function that returns an instance or a closure keeps no field, because it may read any', async () => {
  const schemas = HIDING.map((convert) => (value: unknown) => convert(value as Fields));
  assert.deepEqual(
    await overwrittenBy(schemas),
    HIDING.map(() => ({ on: false })),
  );
  assert.deepEqual(await overwrittenBy([flagAs(({ on }) => ({ on, since: new Date(0) }))]), [
    { on: false, note: 'trial', percent: 5 },
  ]);
});

test("a library's schema that returns an instance or a closure keeps the fields that it has not read", async () => {
  assert.deepEqual(
    await overwrittenBy(HIDING.map(libraryAs)),
    HIDING.map(() => ({ on: false, percent: 5 })),
  );
});

test('a reader that refuses the kept fields gets what was written', async () => {
  const older = listOf((it) => ({ id: 1, min: (it as Fields)['min'] }));
  const newer = listOf((it) => {
    const { min, max = 1_000 } = it as { min: number; max?: number };
    assert.ok(min <= max);
    return { id: 1, min, max };
  });
  await simulate({ nodes: 1 }, async (world) => {
    const network = await world.node('n1').db.joinNetwork('n');
    const [writer, reader] = [older, newer].map((schema) =>
      network.table('ranges', json(schema), { lifetime: 'network' }),
    );
    reader!.set('k', [{ id: 1, min: 1, max: 5 }]);
    writer!.set('k', [{ id: 1, min: 2 }]);
    assert.deepEqual(reader!.get('k'), [{ id: 1, min: 2, max: 5 }]);
    writer!.set('k', [{ id: 1, min: 10 }]);
    assert.deepEqual(reader!.get('k'), [{ id: 1, min: 10, max: 1_000 }]);
  });
});

test('the marks of kept fields, version 1, are written and read as in their sample', () => {
  const sample = JSON.parse(readFileSync('test/golden/kept-fields-1.json', 'utf8')) as Record<
    'stored' | 'written' | 'merged',
    string
  >;
  const schema = (value: unknown) => ({ ...knowing('note')(value), to: {} });
  assert.equal(withUnknownFields(schema, sample.stored, sample.written), sample.merged);
  const strict = (value: unknown) => (assert.ok(!('percent' in (value as Fields))), value);
  assert.deepEqual(json(strict).decode(Buffer.from(sample.merged)), JSON.parse(sample.written));
  assert.equal(json<Fields>().decode(Buffer.from(sample.merged))['percent'], 5);
});

test('the fields of a value that a person has typed are kept', () => {
  for (const stored of ['{\n\t"on": true,\r\n\t"percent": 5\n}', '{ "on" : true, "percent" : 5 }'])
    assert.deepEqual(JSON.parse(withUnknownFields(Flag, stored, '{"on":false}')), {
      on: false,
      percent: 5,
    });
});

// @shows limit-15
test('a schema does not say what its values mean, so a field outlasts its variant and a transform runs again', async () => {
  const inCents = (value: unknown) => {
    const { kind, price } = value as { kind: string; price: number };
    return { kind, price: 100 * price };
  };
  await simulate({ nodes: 1 }, async (world) => {
    const network = await world.node('n1').db.joinNetwork('n');
    const older = network.table('offers', json(inCents), { lifetime: 'network' });
    const plain = network.table('offers', json(), { lifetime: 'network' });
    plain.set('k', { kind: 'rent', price: 5, days: 7 });
    older.set('k', { ...older.get('k')!, kind: 'sale' });
    assert.deepEqual(plain.get('k'), { kind: 'sale', price: 500, days: 7 });
  });
});
