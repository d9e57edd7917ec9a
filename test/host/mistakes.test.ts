// Mistakes that look like correct calls, and so need an answer that names the cure.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Network, TableCodec } from '../../src/index.ts';
import { json, utf8 } from '../../src/index.ts';
import { simulate } from '../../src/simulator/index.ts';

async function alone(run: (network: Network, warnings: string[]) => unknown): Promise<void> {
  await simulate({}, async (world) => {
    const { db } = await world.spawn();
    const warnings: string[] = [];
    db.on('warning', ({ code, message }) => warnings.push(`${code} ${message}`));
    await run(await db.joinNetwork('shop'), warnings);
  });
}

test('changing the topics of a watch that has none raises a warning, unless the program wrote topics', () =>
  alone(async (network, warnings) => {
    for (const topics of [undefined, []]) {
      const watch = network.channel('meant', utf8()).watch({ topics });
      await watch.addTopic('a');
      watch.deleteTopic('a');
    }
    assert.equal(warnings.length, 0);
    const watch = network.channel('rooms', utf8()).watch();
    await Promise.all([watch.addTopic('a'), watch.addTopic('b')]);
    network.channel('halls', utf8()).watch().deleteTopic('a');
    assert.deepEqual(
      warnings.map((line) => /^WARN_USAGE .* channel (\w+),.*\{ topics: \[\] \}$/.exec(line)?.[1]),
      ['rooms', 'halls'],
    );
  }));

/** Like a schema of zod, it has `encode` and `decode`, which check a value. */
function schemaFor(isValid: (value: unknown) => boolean) {
  const check = (value: unknown): unknown => (isValid(value) ? value : assert.fail('invalid'));
  const validate = (value: unknown) => (isValid(value) ? { value } : { issues: [] });
  return { '~standard': { validate }, encode: check, decode: check };
}

test('a schema in place of a codec is told to use json(), when it is opened, written or read', () =>
  alone((network, warnings) => {
    const schema = schemaFor((value) => typeof value === 'boolean');
    const withoutEncode = { '~standard': schema['~standard'] } as never;
    for (const call of ['table', 'channel', 'service', 'presence'] as const) {
      const open: (name: string, codec: never) => unknown = network[call].bind(network);
      assert.throws(() => open('t', withoutEncode), /such as .*json\(schema\)/);
    }
    const flags = network.table('flags', schema as TableCodec<unknown>);
    assert.throws(() => flags.set('beta', true), {
      code: 'ERR_TABLE_CODEC',
      message: /is a schema: pass json\(schema\) instead$/,
    });
    network.table('flags', json()).set('beta', true);
    assert.equal(flags.get('beta'), undefined);
    assert.match(warnings.join(), /its codec is a schema: pass json\(schema\) instead/);
  }));

test('a schema that converts to bytes still serves as a codec, and is not told to use json()', () =>
  alone((network, warnings) => {
    const codec = { ...schemaFor((value) => value instanceof Uint8Array), ...utf8() };
    const names = network.table('names', codec);
    names.set('ann', 'Ann');
    assert.equal(names.get('ann'), 'Ann');
    network.table('names').set('bob', Uint8Array.of(0xff));
    assert.equal(names.get('bob'), undefined);
    assert.match(warnings.join(), /its codec could not read it/);
  }));
