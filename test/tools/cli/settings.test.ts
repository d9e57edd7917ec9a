import assert from 'node:assert/strict';
import { inspect } from 'node:util';

import { registry } from '../../../src/add-ons/registry/index.ts';
import type { TableCodec, TableOptions } from '../../../src/index.ts';
import { bytes, json, utf8 } from '../../../src/index.ts';
import { MemoryFiles } from '../../../src/simulator/index.ts';
import { metrics } from '../../../src/tools/diagnostics/index.ts';
import { runCommand } from '../../support/command.ts';
import { schemaOf } from '../../support/settings.ts';
import { KEY, Shop } from '../../support/shop.ts';
import { slow } from '../../support/slow.ts';

/* What `set` and `import` do about values that members cannot read, and the trace that a change leaves. */

const Flag = schemaOf((value) => typeof (value as { on?: unknown }).on === 'boolean', ['on']);
const [ON, TYPO] = ['{"on":true}', '{"on":"false"}'];
const BAD_FIELD = 'the value does not match the schema in the field on';

function open(
  shop: Shop,
  member: number,
  codec: TableCodec<unknown> = json(Flag),
  options: TableOptions = {},
  table = 'flags',
) {
  return shop
    .node(member)
    .db.network('shop')!
    .table(table, codec, { lifetime: 'network', ...options });
}

function set(shop: Shop, ...words: string[]) {
  return shop.run(['set', 'shop', 'flags', ...words]);
}

function importing(
  shop: Shop,
  values: Record<string, string>,
  flags: string[] = [],
  more: object = {},
) {
  const entries = Object.entries(values).map(([key, value]) => ({
    network: 'shop',
    table: 'flags',
    key,
    value,
    ...more,
  }));
  const lines = [{ format: 'networkdb-export', version: 1 }, ...entries, { end: true }];
  return shop.run(['import', 'file', ...flags], {
    input: lines.map((line) => JSON.stringify(line)).join('\n'),
  });
}

function many(count: number, value: string): Record<string, string> {
  return Object.fromEntries(Array.from({ length: count }, (_, at) => [`k${at}`, value]));
}

async function changesOf(shop: Shop): Promise<string[]> {
  const { output } = await shop.run(['events']);
  return Array.from(output.matchAll(/a command (.*?)(?: +\(.*)?$/gm), ([, text]) => text!);
}

function gaugeOf(shop: Shop, member: number): number | undefined {
  return metrics(shop.node(member).db).find(({ name }) => name === 'networkdb_unreadable_settings')
    ?.samples[0]?.value;
}

slow('set --check refuses a value that any member cannot read, and disturbs none', async () => {
  const shop = await Shop.of(3);
  open(shop, 2, json());
  const flags = open(shop, 3);
  flags.set('payouts', { on: false });
  for (const key of ['payouts', 'new']) {
    const { exitCode, told } = await set(shop, key, TYPO, '--check');
    assert.equal(exitCode, 1);
    assert.deepEqual(told, [
      `networkdb: the key "${key}" in the table "flags" would read as absent on d3: ${BAD_FIELD}`,
      'networkdb: nothing was changed',
    ]);
  }
  assert.deepEqual([flags.size, flags.get('payouts')], [1, { on: false }]);
  assert.equal(shop.node(3).db.stats().tables.operations.unreadable.table, 0);
  const good = await set(shop, 'payouts', ON, '--check');
  assert.deepEqual([good.exitCode, good.told, flags.get('payouts')], [0, [], { on: true }]);
  await shop.close();
});

slow('--check holds for --text, --hex and tables that expire, and after a rejoin', async () => {
  const shop = await Shop.of(1);
  const flags = open(shop, 1, json(Flag), { ttlMs: 600_000 });
  shop.node(1).db.network('shop')!.leave();
  await shop.settle(shop.node(1).db.joinNetwork('shop'));
  const check = (...words: string[]) => set(shop, 'a', ...words, '--ttl-ms', '600000', '--check');
  assert.equal((await check(ON)).exitCode, 0);
  assert.match((await check('{on:true}')).told.join(), /the value is not valid JSON/);
  for (const words of [['off', '--text'], ['ff', '--hex'], [TYPO]])
    assert.match((await check(...words)).told.join(), /would read as absent/);
  assert.equal((await importing(shop, { a: TYPO }, ['--check'], { expiresAt: 1 })).exitCode, 0);
  assert.deepEqual(flags.get('a'), { on: true });
  await shop.close();
});

slow('--check fails if no member has opened the table with a codec', async () => {
  const shop = await Shop.of(2);
  const raw = open(shop, 1, bytes);
  for (const { exitCode, told } of [
    await set(shop, 'a', ON, '--check'),
    await importing(shop, { a: ON }, ['--check']),
  ]) {
    assert.equal(exitCode, 1);
    assert.match(told.join(), /no member can check values of the table "flags"/);
  }
  assert.equal(raw.size, 0);
  await shop.close();
});

slow('with several handles, a key must stay readable for each that reads it now', async () => {
  const shop = await Shop.of(1);
  for (let read = 0; read < 100; read += 1) open(shop, 1).set('payouts', { on: false });
  open(shop, 1, json(schemaOf(Number.isFinite))).set('limit', 50);
  for (let read = 0; read < 100; read += 1) open(shop, 1, json(schemaOf(Array.isArray)));
  const codeOf = async (key: string, value: string) =>
    (await set(shop, key, value, '--check')).exitCode;
  assert.deepEqual(
    [
      await codeOf('limit', '60'),
      await codeOf('new', '1'),
      await codeOf('payouts', '1'),
      await codeOf('other', TYPO),
    ],
    [0, 0, 1, 1],
  );
  open(shop, 1, json());
  assert.equal(await codeOf('payouts', TYPO), 1);
  await shop.close();
});

slow('a member judges the first 1,000 tables of a network', async () => {
  const shop = await Shop.of(1);
  for (let at = 1; at <= 1_001; at += 1) open(shop, 1, json(), {}, `t${at}`);
  assert.equal((await shop.run(['set', 'shop', 't1000', 'a', '1', '--check'])).exitCode, 0);
  assert.equal((await shop.run(['set', 'shop', 't1001', 'a', '1', '--check'])).exitCode, 1);
  await shop.close();
});

slow(
  'a schema for each read of many tables is not kept, but the first and the latest are',
  async () => {
    const shop = await Shop.of(1);
    const asked = new Set<number>();
    for (const table of [...'abcdefghi'.split(''), 'flags']) {
      for (let read = 0; read < 40; read += 1)
        open(shop, 1, json(schemaOf(() => asked.add(read).size === 0)), {}, table);
    }
    await set(shop, 'a', ON, '--check');
    assert.deepEqual([...asked], [0, 39]);
    await shop.close();
  },
);

slow(
  'set does not hang at a terminal where nobody answers, and asks nothing with --json',
  async () => {
    const shop = await Shop.of(1);
    const flags = open(shop, 1);
    flags.set('a', { on: false });
    const files = new MemoryFiles();
    files.set('key', KEY);
    const terminal = { files, confirm: () => new Promise<boolean>(() => undefined) };
    const args = [
      'set',
      'shop',
      'flags',
      'a',
      TYPO,
      '--seed',
      shop.node(1).host,
      '--key-file',
      'key',
    ];
    const { exitCode, told } = await runCommand(shop, args, terminal);
    assert.deepEqual([exitCode, flags.get('a')], [1, { on: false }]);
    assert.match(told.join(), /add --yes/);
    assert.equal((await runCommand(shop, [...args, '--json'], terminal)).exitCode, 1);
    await shop.close();
  },
);

slow('a script needs --yes to replace a readable value with an unreadable one', async () => {
  const shop = await Shop.of(2);
  const flags = open(shop, 2);
  for (const write of [
    (...flag: string[]) => set(shop, 'a', TYPO, ...flag),
    (...flag: string[]) => importing(shop, { a: TYPO }, flag),
  ]) {
    flags.set('a', { on: false });
    assert.notEqual((await write()).exitCode, 0);
    assert.deepEqual(flags.get('a'), { on: false });
    const { exitCode, told } = await write('--yes');
    assert.deepEqual([exitCode, flags.get('a')], [0, undefined]);
    assert.match(told.join(), /^note: .*the key "a" .* reads as absent on d2: .* field on$/);
  }
  await shop.close();
});

slow('set asks nothing when its input has been used for the key', async () => {
  const shop = await Shop.of(1);
  open(shop, 1).set('a', { on: false });
  const confirm = () => assert.fail('nobody can answer');
  assert.equal((await shop.run(['set', 'shop', 'flags', 'a', TYPO], { confirm })).exitCode, 1);
  await shop.close();
});

slow(
  'at a terminal, set asks only before it replaces a readable value with an unreadable one',
  async () => {
    const shop = await Shop.of(1);
    const flags = open(shop, 1);
    const files = new MemoryFiles();
    files.set('key', KEY);
    const typing = async (answer: boolean, ...words: string[]) => {
      let questions = 0;
      const confirm = async () => (questions += 1) > 0 && answer;
      const args = [
        'set',
        'shop',
        'flags',
        ...words,
        '--seed',
        shop.node(1).host,
        '--key-file',
        'key',
      ];
      const { exitCode } = await runCommand(shop, args, { files, confirm });
      return [questions, exitCode, flags.get('a')];
    };
    assert.deepEqual(await typing(false, 'a', TYPO), [0, 0, undefined]);
    assert.deepEqual(await typing(false, 'a', '1'), [0, 0, undefined]);
    assert.deepEqual(await typing(false, 'a', ON), [0, 0, { on: true }]);
    assert.deepEqual(await typing(false, 'a', TYPO), [1, 1, { on: true }]);
    assert.deepEqual(await typing(true, 'a', TYPO), [1, 0, undefined]);
    flags.set('a', { on: true });
    assert.deepEqual(await typing(false, 'a', TYPO, '--yes'), [0, 0, undefined]);
    await shop.close();
  },
);

slow('a table of text takes text, although its values look like JSON', async () => {
  const shop = await Shop.of(2);
  const settings = open(shop, 2, utf8());
  for (const write of [() => set(shop, 'a', 'EUR'), () => importing(shop, { a: 'EUR' })]) {
    settings.set('a', '50');
    assert.deepEqual([(await write()).exitCode, settings.get('a')], [0, 'EUR']);
  }
  await shop.close();
});

slow('import --check has every member judge every line before it changes any', async () => {
  const shop = await Shop.of(2);
  open(shop, 1, json()).set('kept', { on: true });
  const flags = open(shop, 2);
  const { exitCode, told } = await importing(shop, { ...many(2_500, ON), z: TYPO }, [
    '--check',
    '--prune',
  ]);
  assert.deepEqual(told, [
    `networkdb: line 2502: the key "z" in the table "flags" would read as absent on d2: ${BAD_FIELD}`,
    'networkdb: nothing was imported',
  ]);
  assert.deepEqual([exitCode, [...flags.keys()]], [2, ['kept']]);
  const flood = await importing(shop, many(25, TYPO), ['--check']);
  assert.equal(flood.told[20], 'networkdb: members cannot read 5 more values');
  await shop.close();
});

slow('a dry run names the keys that would change, and events those that did', async () => {
  const shop = await Shop.of(2);
  for (const key of ['b', 'c', 'same']) open(shop, 2).set(key, { on: key === 'same' });
  const file = { 'a\u001b': ON, b: ON, same: ON };
  const { output } = await importing(shop, file, ['--prune', '--dry-run']);
  assert.match(output, /^\+ shop\/flags a\\\S+\n~ shop\/flags b\n- shop\/flags c\nshop: 1 created/);
  const asJson = await importing(shop, { b: ON }, ['--dry-run', '--json']);
  assert.deepEqual(JSON.parse(asJson.output), {
    isDryRun: true,
    networks: [{ network: 'shop', created: 0, updated: 1, deleted: 0, unchanged: 0, expired: 0 }],
    changes: [{ network: 'shop', table: 'flags', key: 'b', outcome: 'updated' }],
  });
  await set(shop, 'b', TYPO, '--check');
  await set(shop, 'a', ON);
  await importing(shop, { b: ON, c: ON, same: ON });
  await shop.run(['delete', 'shop', 'flags', 'a']);
  assert.deepEqual(await changesOf(shop), [
    'created 1 key in shop/flags: "a"',
    'updated 2 keys in shop/flags: "b", "c"',
    'deleted 1 key in shop/flags: "a"',
  ]);
  await shop.close();
});

slow('no report names a key that any member hides', async () => {
  const shop = await Shop.of(2);
  open(shop, 1);
  open(shop, 2, json(Flag), { logKeys: false });
  const results = [];
  for (const flags of [['--dry-run'], ['--dry-run', '--json'], ['--check'], []])
    results.push(await importing(shop, { secret: TYPO }, flags));
  results.push(await shop.run(['doctor']), await shop.run(['doctor', '--json']));
  assert.match(results[0]!.told.join(), /1 key in shop\/flags would change/);
  assert.doesNotMatch(JSON.stringify(results), /secret/);
  assert.deepEqual(await changesOf(shop), ['created 1 key in shop/flags']);
  await shop.close();
});

slow(
  'doctor names an unreadable setting before anybody reads it, and until it is mended',
  async () => {
    const shop = await Shop.of(2);
    open(shop, 2);
    await set(shop, 'a', TYPO);
    const { exitCode, output } = await shop.run(['doctor']);
    assert.equal(exitCode, 0);
    assert.match(
      output,
      /the key "a" .* on d2: .* field on\n {2}fix: .*\n.*: 1 setting reads as absent\n$/,
    );
    await set(shop, 'a', ON);
    assert.match((await shop.run(['doctor'])).output, /nothing is wrong\n$/);
    await shop.close();
  },
);

slow('a setting counts as unreadable from one failed read until its value changes', async () => {
  const shop = await Shop.of(2);
  const flags = open(shop, 2);
  await importing(shop, many(1_001, TYPO));
  open(shop, 2, json(), { ttlMs: 3_600_000 }, 'cache').set('a', 1);
  open(shop, 2, json(Flag), { ttlMs: 3_600_000 }, 'cache').get('a');
  assert.equal(gaugeOf(shop, 2), 0);
  for (const key of ['k0', 'k0', 'k1']) flags.get(key);
  await set(shop, 'k0', TYPO);
  assert.deepEqual([gaugeOf(shop, 1), gaugeOf(shop, 2)], [0, 2]);
  flags.set('k0', { on: true });
  flags.delete('k1');
  assert.equal(gaugeOf(shop, 2), 0);
  await importing(shop, many(1_001, TYPO), ['--yes']);
  assert.deepEqual([[...flags].length, gaugeOf(shop, 2)], [0, 1_000]);
  shop.node(2).db.network('shop')!.leave();
  await shop.sleep(1_000);
  assert.equal(gaugeOf(shop, 2), 0);
  await shop.close();
});

slow(
  "commands write nothing into the registry's tables, but delete a lasting entry there",
  async () => {
    const shop = await Shop.of(1);
    const network = shop.node(1).db.network('shop')!;
    registry(network, 'orders', json()).register(1);
    for (const table of [...network.tables().keys(), 'registry:1:new', 'registry-failing:1:new']) {
      for (const words of [
        ['set', 'shop', table, 'd1', '2'],
        ['delete', 'shop', table, 'd1'],
      ]) {
        const { exitCode, told } = await shop.run(words);
        assert.equal(exitCode, 1);
        assert.match(told.join(), /register\(\).*networkdb drain/);
      }
      const { exitCode, told } = await importing(shop, { a: '1' }, [], { table });
      assert.equal(exitCode, 0);
      assert.match(told.join(), /skipped line 2: .* belongs to networkdb\/registry/);
    }
    assert.deepEqual([...network.tables()], [['registry:1:orders', 1]]);
    const stray = open(shop, 1, json(), {}, 'registry:1:search');
    stray.set('vm', 1);
    const { exitCode } = await shop.run(['delete', 'shop', stray.name, 'vm']);
    assert.deepEqual([exitCode, stray.size], [0, 0]);
    await shop.close();
  },
);

slow('no command ends a member whose schema drops a promise that rejects', async () => {
  const shop = await Shop.of(1);
  const lookUp = () => Promise.resolve().then(() => assert.fail('dropped'));
  const validate = () => {
    // As zod does. The test runner fails a test that leaves a rejection unhandled.
    void lookUp();
    return lookUp();
  };
  open(shop, 1, json({ '~standard': { validate } }));
  const { exitCode, told } = await importing(shop, { a: ON }, ['--dry-run']);
  assert.equal(exitCode, 0);
  assert.match(told.join(), /must be synchronous/);
  assert.equal((await set(shop, 'a', ON)).exitCode, 0);
  assert.match((await shop.run(['doctor'])).output, /must be synchronous/);
  await shop.close();
});

slow('a plain handle beside a schema vouches only for the keys that it alone reads', async () => {
  for (const plain of [json(), utf8()]) {
    const shop = await Shop.of(1);
    open(shop, 1);
    open(shop, 1, plain).set('motto', 'hello');
    assert.match((await set(shop, 'new', TYPO, '--check')).told.join(), /field on.*nothing was/);
    assert.equal((await set(shop, 'new', ON, '--check')).exitCode, 0);
    assert.equal((await set(shop, 'motto', '"bye"', '--check')).exitCode, 0);
    assert.match((await shop.run(['doctor'])).output, /nothing is wrong\n$/);
    await shop.close();
  }
});

slow('a backup with stray entries of the registry is imported without them', async () => {
  const shop = await Shop.of(1);
  const tables = ['flags', 'registry:1:a', 'registry:1:b', 'texts'].map((name) =>
    open(shop, 1, json(), {}, name),
  );
  for (const table of tables) table.set('k', 1);
  const { output: input } = await shop.run(['export']);
  for (const table of tables) table.delete('k');
  const { exitCode, told } = await shop.run(['import', 'file', '--check'], { input });
  assert.deepEqual([exitCode, tables.map(({ size }) => size)], [0, [1, 0, 0, 1]]);
  assert.match(told.join(), /^note: skipped line 3 and 1 more line of the registry: /);
  await shop.close();
});

slow('no part of a warning names a field of a table that hides its keys', async () => {
  const shop = await Shop.of(1);
  const warnings: string[] = [];
  shop.node(1).db.on('warning', (warning) => warnings.push(inspect(warning, { depth: null })));
  open(shop, 1, json()).set('a', { SECRET: 1 });
  open(shop, 1, json(schemaOf(() => false, ['SECRET'])), { logKeys: false }).get('a');
  await shop.sleep(1);
  assert.match(warnings.join(), /the codec refused a value\n +at /);
  assert.doesNotMatch(warnings.join(), /SECRET/);
  await shop.close();
});

slow(
  'doctor drops the note of a failed read once the setting is mended, and events keeps it',
  async () => {
    const shop = await Shop.of(1);
    open(shop, 1, json()).set('a', 1);
    open(shop, 1).get('a');
    assert.match((await shop.run(['doctor'])).told.join(), /reads as absent/);
    await set(shop, 'a', ON);
    assert.doesNotMatch(JSON.stringify(await shop.run(['doctor'])), /reads as absent/);
    assert.match((await shop.run(['events'])).output, /reads as absent/);
    await shop.close();
  },
);

slow('--prune names the tables that it keeps because the file lacks them', async () => {
  const shop = await Shop.of(1);
  assert.deepEqual((await importing(shop, { a: ON }, ['--prune'])).told, []);
  assert.deepEqual((await importing(shop, { b: ON }, ['--prune'])).told, []);
  for (const values of [{}, { a: ON }]) {
    const { exitCode, told } = await importing(shop, values, ['--prune'], { table: 'other' });
    assert.match(told.join(), /does not name \(shop\/flags\).*networkdb delete/);
    assert.deepEqual([exitCode, open(shop, 1).size], [0, 1]);
  }
  await shop.close();
});
