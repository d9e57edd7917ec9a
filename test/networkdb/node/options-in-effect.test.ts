import assert from 'node:assert/strict';
import { test } from 'node:test';

import { optionPaths } from '../../../src/networkdb/config.ts';
import { simulate } from '../../../src/simulator/index.ts';

const KEY = 'ab'.repeat(32);

function* groupsIn(value: unknown): Generator<object> {
  if (typeof value !== 'object' || value === null) return;
  yield value;
  for (const field of Object.values(value)) yield* groupsIn(field);
}

test('db.options has what was given, the defaults, and what the node has chosen or changed', async () => {
  await simulate({}, async (world) => {
    const config = { label: 'shöp', profile: 'wan', limits: { maxEntries: 5 } } as const;
    const { db } = await world.spawn({ config });
    db.setTags({ zone: 'a' });
    await db.close();
    const { label, profile, limits, probe, tables, tags, ...others } = db.options;
    assert.deepEqual(
      [label, profile, limits.maxEntries, probe.intervalMs, tables.file, tags],
      ['shöp', 'wan', 5, 5_000, null, { zone: 'a' }],
    );
    const { name, host, port } = db.localMember;
    assert.deepEqual(
      [others.nodeName, others.advertiseAddress, others.advertisePort, others.bindPort],
      [name, host, port, port],
    );
  });
});

test('db.options is frozen, and has every option but those that hold keys or objects of the program', async () => {
  await simulate({}, async (world) => {
    const config = {
      encryption: { keys: [KEY], keyFile: 'q83Vn0LrT5xYw1ZbHk7Pd2' },
      allowedNetworks: ['10.0.0.0/8'],
      tags: { zone: 'a' },
    };
    const { options } = (await world.spawn({ config })).db;
    for (const group of groupsIn(options)) {
      assert.ok(Object.isFrozen(group), JSON.stringify(group));
      assert.ok(!ArrayBuffer.isView(group));
    }
    assert.doesNotMatch(JSON.stringify(options), new RegExp(`${KEY}|q83Vn0`));
    const paths = Object.entries({ ...options, tags: null, allowedNetworks: null }).flatMap(
      ([name, group]) => {
        const fields = typeof group === 'object' ? Object.keys(group ?? {}) : [];
        return [name, ...fields.map((field) => `${name}.${field}`)];
      },
    );
    assert.deepEqual(
      [...paths, 'encryption.keys', 'logger', 'runtime'].sort(),
      optionPaths().sort(),
    );
  });
});
