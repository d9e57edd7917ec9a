import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';

import { env, every, file } from '../../../src/coordination/discovery/index.ts';
import { Asking } from '../../../testkit/peers/seeker.ts';
import { slow } from '../../support/slow.ts';

const VARIABLE = 'NETWORKDB_TEST_SEEDS';

function fromEnvironment(text: string): Asking {
  process.env[VARIABLE] = text;
  return new Asking(env(VARIABLE));
}

test('a failed poll warns and keeps the last list', async () => {
  const answers = [['a'], new Error('away'), ['b']];
  const asking = new Asking(
    every(7_000, () => {
      const answer = answers.shift() ?? [];
      if (answer instanceof Error) throw answer;
      return answer;
    }),
  );
  assert.deepEqual(
    [await asking.next(), await asking.next(), await asking.next()],
    [['a'], ['a'], ['b']],
  );
  assert.deepEqual(asking.warnings, ['seed discovery failed: away. Known members stay; repair it']);
  assert.deepEqual(asking.pauses, [7_000, 7_000]);
  await asking.end();
});

test('a seed file may have any line endings, a BOM, whitespace, comments and extra commas', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'seeds-'));
  const path = join(folder, 'peers.txt');
  const asking = new Asking(file(path));
  try {
    assert.deepEqual(await asking.next(), []);
    assert.match(asking.warnings[0] ?? '', /there is no file .*peers\.txt/);
    writeFileSync(
      path,
      '\ufeff# ours\r\n10.0.0.5,\r\n\r\n  seed.internal:7946, [::1]:9,, # old\r\n',
      { mode: 0o600 },
    );
    assert.deepEqual(await asking.next(), ['10.0.0.5', 'seed.internal:7946', '[::1]:9']);
    writeFileSync(path, '10.0.0.5\n10.0.0.6:port\n\n10.0.0.7');
    assert.deepEqual(await asking.next(), ['10.0.0.5', '10.0.0.7']);
    const utf16 = Buffer.from('\ufeff10.0.0.8\r\n10.0.0.9\r\n', 'utf16le');
    assert.equal(asking.warnings[1], `${path}, line 2: "10.0.0.6:port" is not an address`);
    writeFileSync(path, utf16);
    assert.deepEqual(await asking.next(), ['10.0.0.8', '10.0.0.9']);
  } finally {
    await asking.end();
    rmSync(folder, { recursive: true });
  }
});

/** The seeds and warnings of one read of a file. */
async function readSeedFile(text: string): Promise<[unknown, string[]]> {
  const folder = mkdtempSync(join(tmpdir(), 'seeds-'));
  const path = join(folder, 'peers.txt');
  writeFileSync(path, text, { mode: 0o600 });
  const asking = new Asking(file(path));
  try {
    return [await asking.next(), asking.warnings.map((it) => it.replace(`${path}, `, ''))];
  } finally {
    await asking.end();
    rmSync(folder, { recursive: true });
  }
}

test('comments and line numbers of a seed file are the same with each line end', async () => {
  const lines = ['# our hosts', '10.0.0.5 # first', '', '# 10.0.0.6', '"10.0.0.7"', 'web:x', ''];
  for (const end of ['\n', '\r\n', '\r', '\u2028'])
    assert.deepEqual(await readSeedFile(lines.join(end)), [
      ['10.0.0.5', '10.0.0.7'],
      ['line 6: "web:x" is not an address'],
    ]);
});

test('a word in a seed file that cannot be a host name is skipped, and named with its line', async () => {
  const good = ['web_1', 'a.b-c.example.', 'büro.example', 'n/10.0.0.5:1', '123456789012', '::1'];
  const bad = ['-', '---', 'SEEDS=a', '10.0.0.256', '10.0.5', '10.0.0.0/24', 'a..b', 'a#b', '*.a'];
  assert.deepEqual(await readSeedFile([...bad, ...good].join('\n')), [
    good,
    bad.map((word, at) => `line ${at + 1}: "${word}" is not an address`),
  ]);
  const [, [warning = '']] = await readSeedFile('a\n${SEEDS}');
  assert.match(warning, /^line 2: "\$\{SEEDS\}" has a variable that was not expanded/);
});

slow(
  'a wrong file in place of the seeds raises a few short warnings, and a long one is refused',
  async () => {
    const folder = mkdtempSync(join(tmpdir(), 'seeds-'));
    const path = join(folder, 'peers.txt');
    const words = Array.from(
      { length: 50 },
      (_, at) => `${at}${at % 2 ? '\0' : '!'.repeat(1_000)}`,
    );
    writeFileSync(path, [...words, '10.0.0.5'].join('\n'), { mode: 0o600 });
    const asking = new Asking(file(path));
    try {
      assert.deepEqual(await asking.next(), ['10.0.0.5']);
      assert.equal(asking.warnings.length, 21);
      assert.match(asking.warnings[20] ?? '', /has 50 invalid entries/);
      assert.ok(asking.warnings.every(({ length }) => length < path.length + 200));
      writeFileSync(path, 'level: info '.repeat(10_000));
      assert.deepEqual(await asking.next(), ['10.0.0.5']);
      assert.match(asking.warnings.slice(21).join(), /^[^,]*is not a list of seeds[^,]*$/);
    } finally {
      await asking.end();
      rmSync(folder, { recursive: true });
    }
  },
);

test('a variable lists names and addresses, and an invalid entry is skipped', async () => {
  const asking = fromEnvironment(' app, 10.0.0.5:7946 consul:x ,');
  assert.deepEqual(await asking.next(), ['app', '10.0.0.5:7946']);
  assert.equal(await asking.next(), null);
  assert.deepEqual(asking.warnings, [`${VARIABLE}, line 1: "consul:x" is not an address`]);
});

test('a variable with no valid entry is rejected by name, and an unset one warns', async () => {
  const wrong = fromEnvironment('consul:x');
  await assert.rejects(wrong.next(), {
    code: 'ERR_CONFIG_INVALID',
    message: /NETWORKDB_TEST_SEEDS: .*"consul:x"/,
  });
  const missing = fromEnvironment(' ');
  assert.deepEqual(await missing.next(), []);
  assert.deepEqual(missing.warnings, [
    `there are no seeds: set the variable ${VARIABLE}, and restart`,
  ]);
});

test('seed sources reject invalid arguments immediately', () => {
  assert.throws(() => every(0, () => []), { code: 'ERR_CONFIG_INVALID' });
  assert.throws(() => every(1_000, ['a'] as never), { code: 'ERR_ARGUMENT_INVALID' });
  assert.throws(() => file(''), { code: 'ERR_ARGUMENT_INVALID' });
  assert.throws(() => file('a', { every: 5 } as never), { code: 'ERR_ARGUMENT_INVALID' });
  assert.throws(() => env(''), { code: 'ERR_ARGUMENT_INVALID' });
});
