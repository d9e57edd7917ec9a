// A tables file that ends early, as after a power cut or an incomplete copy.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { utf8 } from '../../../../src/index.ts';
import { MemoryFiles, simulate } from '../../../../src/simulator/index.ts';
import { slow } from '../../../support/slow.ts';

const PATH = '/tables';
const config = { label: 'café', tables: { file: PATH } };

/** Starts a node from a text, and sets two keys if there is none. */
async function runFrom(text: string | null) {
  const files = new MemoryFiles();
  if (text !== null) files.set(PATH, text);
  const { value } = await simulate({ config }, async (world) => {
    const node = await world.spawn({ files });
    const warnings: string[] = [];
    node.db.on('warning', ({ code, message }) => warnings.push(`${code}: ${message}`));
    const network = await node.db.joinNetwork('shop');
    const table = network.table('flags', utf8(), { lifetime: 'network', ttlMs: 600_000 });
    if (text === null) for (const key of ['a', 'b']) table.set(key, 'on');
    await world.sleep(600);
    const keys = [...table.keys()];
    await node.stop();
    return { keys, warnings };
  });
  return { ...value, text: files.get(PATH) ?? '' };
}

/** A file as a rewrite leaves it: of version 2, with a label, two entries and a line of serial numbers. */
async function wholeFile(): Promise<string> {
  return (await runFrom((await runFrom(null)).text)).text;
}

async function checkCuts(whole: string, lengths: Iterable<number>): Promise<void> {
  for (const length of lengths) {
    const cut = whole.slice(0, length);
    const { keys, warnings, text } = await runFrom(cut);
    const kept = ['a', 'b'].filter((key) => new RegExp(`"flags","${key}".*\\]$`, 'm').test(cut));
    assert.deepEqual(keys, kept, cut);
    assert.match(
      warnings.join('\n'),
      /^WARN_TABLES_FILE: the tables file \/tables was cut off.*$/,
      cut,
    );
    if (length % 5 === 0) assert.deepEqual((await runFrom(text)).warnings, [], 'it is whole again');
  }
}

slow('a node starts from a cut file with the whole lines, and warns once', async () => {
  const whole = await wholeFile();
  const places = ['networkdb-tables', 'cluster "', '"b"', '#seen'];
  await checkCuts(whole, [10, ...places.map((place) => whole.indexOf(place) + 3)]);
});

slow('a cut at every third place inside a line raises the warning', async () => {
  const whole = await wholeFile();
  const lengths = Array.from({ length: whole.length }, (_, length) => length);
  const isInsideLine = (at: number): boolean => !whole.slice(at - 1, at + 1).includes('\n');
  await checkCuts(
    whole,
    lengths.filter((at) => at % 3 === 1 && isInsideLine(at)),
  );
});

test('an empty file, a bare header and a file without its last line feed raise no warning', async () => {
  const whole = await wholeFile();
  const head = whole.slice(0, whole.indexOf('"café"\n') + 7);
  for (const text of ['', head, head.replaceAll('\n', '\r\n'), whole.trimEnd()])
    assert.deepEqual((await runFrom(text)).warnings, [], text);
});

test('a job that only reads a damaged file and stops at once is warned, and leaves a copy without the entries', async () => {
  const damaged = (await wholeFile()).replace('"a"', '"x"');
  for (const stop of ['stop', 'close'] as const) {
    const files = new MemoryFiles();
    files.set(PATH, damaged);
    const warnings: string[] = [];
    await simulate({ config, nodes: 0 }, async (world) => {
      const { db } = await world.spawn({ files });
      db.on('warning', ({ message }) => warnings.push(message));
      await db[stop]();
    });
    assert.match(warnings.join('\n'), /^the tables file \/tables: line \d is damaged.*$/, stop);
    const entries = (text: string | null) => text?.split('\n').filter((it) => /^\w{8} /.test(it));
    assert.ok(entries(damaged)!.length > 1);
    assert.deepEqual(
      entries(files.get(`${PATH}.damaged`)),
      entries(damaged)?.filter((it) => it.includes('"x"')),
    );
  }
});
