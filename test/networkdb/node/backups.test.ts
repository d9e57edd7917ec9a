// `db.export()` and `db.import()`.
import assert from 'node:assert/strict';
import { createReadStream, createWriteStream, readFileSync } from 'node:fs';
import { mkdir, mkdtempDisposable } from 'node:fs/promises';
import { pipeline } from 'node:stream/promises';
import { test } from 'node:test';
import { createGunzip, createGzip } from 'node:zlib';

import type { BackupSource, ExportOptions, Network, NetworkDBOptions } from '../../../src/index.ts';
import { bytes, NetworkDB, utf8 } from '../../../src/index.ts';
import { entryLine, FIRST_LINE, LAST_LINE } from '../../../src/networkdb/index.ts';
import type { World } from '../../../src/simulator/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { slow } from '../../support/slow.ts';

interface Scene {
  readonly world: World;
  readonly db: NetworkDB;
  readonly here: Network;
  readonly there: Network;
}

async function scene(run: (scene: Scene) => Promise<void>, config: NetworkDBOptions = {}) {
  await simulate({ nodes: 2, config }, async (world) => {
    const [{ db }, other] = [world.node('n1'), world.node('n2')];
    const here = await db.joinNetwork('api');
    await run({ world, db, here, there: await other.db.joinNetwork('api') });
  });
}

function lasting(network: Network, name: string) {
  return network.table(name, utf8(), { lifetime: 'network' });
}

function fill(network: Network, count: number): void {
  for (let at = 0; at < count; at += 1) lasting(network, 'a').set(`${at}`, 'x'.repeat(100));
}

function empty(network: Network): void {
  for (const key of lasting(network, 'a').keys()) lasting(network, 'a').delete(key);
}

/** The tables `a` and `b`, as `a/key=value`. */
function contents(network: Network): string[] {
  return ['a', 'b'].flatMap((name) =>
    Array.from(lasting(network, name), ([key, value]) => `${name}/${key}=${value}`),
  );
}

async function backUp(db: NetworkDB, options?: ExportOptions): Promise<string> {
  return (await Array.fromAsync(db.export(options))).join('');
}

function line(fields: object = {}): string {
  return entryLine({ network: 'api', table: 'a', key: 'k', value: 'v', ...fields });
}

test('an import puts back what an export has saved, and the other members have it', () =>
  scene(async ({ world, db, here, there }) => {
    const values = ['', 'plain', '\ufeffmark', 'Grüße 🙂\n\0', '{"hex":"ff"}'].map((it) =>
      Uint8Array.from(Buffer.from(it)),
    );
    values.push(Uint8Array.of(0xff, 0));
    const raw = (it: Network) => it.table('raw', bytes, { lifetime: 'network' });
    const bans = (it: Network) => it.table('bans', utf8(), { lifetime: 'network', ttlMs: 60_000 });
    for (const [at, value] of values.entries()) raw(here).set(`ä/${at}`, value);
    bans(here).set('long', 'x');
    bans(here).set('short', 'x', { ttlMs: 1_000 });
    here.table('owned', utf8()).set('k', 'not saved');
    const { expiresAt } = bans(here).get('long', { detail: true })!;
    const text = await backUp(db);
    assert.doesNotMatch(text, /owned|[^\n -~]/);

    raw(here).delete('ä/0');
    raw(here).set('ä/1', Uint8Array.of(1));
    raw(here).set('later', Uint8Array.of(1));
    bans(here).delete('long');
    await world.sleep(2_000);
    assert.deepEqual(await db.import(text), { created: 2, updated: 1, deleted: 0 });
    const held = Array.from(raw(there).values(), (it) => Uint8Array.from(it));
    assert.deepEqual(held, [Uint8Array.of(1), ...values]);
    assert.deepEqual([...bans(there).keys()], ['long']);
    assert.equal(bans(there).get('long', { detail: true })?.expiresAt, expiresAt);
    assert.deepEqual(await db.import(text), { created: 0, updated: 0, deleted: 0 });
  }));

slow('an export shows the moment of its call, even if the member leaves the network', () =>
  scene(async ({ world, db, here }) => {
    fill(here, 2_000);
    lasting(here, 'b').set('k', 'then');
    const [expected, pieces] = [await backUp(db), db.export()];
    lasting(here, 'b').set('k', 'now');
    empty(here);
    let text = (await pieces.next()).value as string;
    assert.ok(text.length < expected.length / 2);
    here.leave();
    await world.sleep(5_000);
    for await (const piece of pieces) text += piece;
    assert.ok(text === expected);
  }),
);

test('a member that is still joining, or has joined nothing, makes and takes no backup', () =>
  scene(async ({ world, db }) => {
    const refusal = { code: 'ERR_NETWORK_NOT_JOINED', message: /still joining new, because/ };
    await db.joinNetwork('new', { existing: true, waitForSync: false });
    assert.throws(() => db.export(), refusal);
    assert.throws(() => db.export({ network: 'new' }), refusal);
    await assert.rejects(db.import([FIRST_LINE, line({ network: 'new' }), LAST_LINE]), refusal);
    assert.equal(await backUp(db, { network: 'api' }), FIRST_LINE + LAST_LINE);
    assert.throws(() => db.export({ network: 'misspelt' }), { code: refusal.code });
    const idle = await world.spawn();
    assert.throws(() => idle.db.export(), { code: refusal.code });
  }));

test('prune deletes only within the prefix, in the tables that the backup names', () =>
  scene(async ({ db, here, there }) => {
    const [a, b] = [lasting(here, 'a'), lasting(here, 'b')];
    a.set('acme/', '1');
    b.set('zeta/1', '1');
    const text = await backUp(db);
    for (const key of ['acme/', 'zeta/']) a.set(key, '2');
    for (const table of [b, lasting(here, 'new')]) table.set('acme/1', '2');
    const result = await db.import(text, { network: 'api', prefix: 'acme/', prune: true });
    assert.deepEqual(result, { created: 0, updated: 1, deleted: 1 });
    assert.deepEqual(contents(there), ['a/acme/=1', 'a/zeta/=2', 'b/zeta/1=1']);
    assert.equal(lasting(there, 'new').size, 1);
  }));

test("the backup of one tenant prunes no other tenant's keys", () =>
  scene(async ({ db, here }) => {
    for (const key of ['acme/1', 'zeta/1']) lasting(here, 'a').set(key, '1');
    const text = await backUp(db, { prefix: 'acme/' });
    assert.equal(text, readFileSync('test/golden/export-1-prefix.jsonl', 'utf8'));
    lasting(here, 'a').set('acme/2', '2');
    await assert.rejects(
      db.import(text, { prefix: 'zeta/', prune: true }),
      /only the keys that start with "acme/,
    );
    await db.import(text, { prune: true });
    assert.deepEqual(contents(here), ['a/acme/1=1', 'a/zeta/1=1']);
  }));

test('a cut or edited backup changes nothing, and names its line', () =>
  scene(
    async ({ db, here }) => {
      lasting(here, 'a').set('old', '1');
      here.table('owned', utf8());
      const invalid = 'ERR_ARGUMENT_INVALID';
      for (const [rest, code, message] of [
        ['', invalid, /cut short after line 2/],
        [line({ key: 'l' }).slice(0, 20), invalid, /line 3: /],
        [line() + LAST_LINE, invalid, /line 3: line 2 has the same key/],
        [LAST_LINE + line(), invalid, /line 4: it follows the end/],
        [line({ key: 'l', expiresAt: 2e12 }) + LAST_LINE, invalid, /line 3: all entries/],
        [line({ key: 'l', value: '\ud800' }) + LAST_LINE, invalid, /line 3: the value must/],
        [line({ key: 'l', value: 'x'.repeat(2_001) }), 'ERR_VALUE_TOO_LARGE', /line 3: /],
        [line({ table: 'owned' }) + LAST_LINE, 'ERR_TABLE_LIFETIME', /line 3: /],
        [line({ network: 'other' }) + LAST_LINE, 'ERR_NETWORK_NOT_JOINED', /line 3: /],
      ] as const)
        await assert.rejects(db.import([FIRST_LINE, line(), rest], { prune: true }), {
          code,
          message,
        });
      await assert.rejects(db.import([FIRST_LINE, line(), LAST_LINE], { network: 'apj' }), {
        message: /no entries of the network "apj"/,
      });
      for (const source of [undefined, {}, [1], Promise.resolve('')])
        await assert.rejects(db.import(source as BackupSource), { code: invalid });
      assert.deepEqual(contents(here), ['a/old=1']);
    },
    { limits: { maxValueBytes: 2_000 } },
  ));

test("an import leaves out other networks, and the registry's tables", () =>
  scene(async ({ db, here }) => {
    const lines = [line({ network: 'other' }), line({ table: 'registry:1:orders' }), line()];
    await db.import([FIRST_LINE, ...lines, LAST_LINE], { network: 'api' });
    assert.deepEqual([...here.tables()], [['a', 1]]);
  }));

slow('a full member makes room by pruning before it writes', () =>
  scene(
    async ({ db, here }) => {
      lasting(here, 'a').set('old', 'x'.repeat(60_000));
      const text = FIRST_LINE + line({ value: 'x'.repeat(60_000) }) + LAST_LINE;
      await assert.rejects(db.import(text), { code: 'ERR_TABLES_FULL' });
      assert.deepEqual(await db.import(text, { prune: true }), {
        created: 1,
        updated: 0,
        deleted: 1,
      });
    },
    { limits: { maxBytes: 100_000 } },
  ),
);

slow('a value that only a raised limit allows is restored', () =>
  scene(
    async ({ db, here }) => {
      const table = lasting(here, 'a');
      table.set('k', '\x01'.repeat(1_300_000));
      const text = await backUp(db);
      table.delete('k');
      assert.equal((await db.import(text)).created, 1);
    },
    { limits: { maxValueBytes: 1_300_000 } },
  ),
);

slow('a signal ends an export, and an import while it reads or writes', () =>
  scene(async ({ world, db, here }) => {
    fill(here, 3_000);
    const text = await backUp(db);
    const reason = new Error('enough');
    let stop = new AbortController();
    const pieces = db.export({ signal: stop.signal });
    await pieces.next();
    stop.abort(reason);
    await assert.rejects(pieces.next(), reason);

    empty(here);
    stop = new AbortController();
    const stalled = db.import(new ReadableStream<string>(), { signal: stop.signal });
    stop.abort(reason);
    await assert.rejects(stalled, reason);
    await assert.rejects(db.import(text, { signal: stop.signal }), reason);
    await world.sleep(100);
    assert.equal(lasting(here, 'a').size, 0);

    stop = new AbortController();
    void lasting(here, 'a')
      .waitFor('0')
      .then(() => stop.abort(reason));
    await assert.rejects(db.import(text, { signal: stop.signal }), reason);
    const { size } = lasting(here, 'a');
    await world.sleep(100);
    assert.ok(size > 0 && size < 3_000, `${size}`);
    assert.equal((await db.import(text)).created, 3_000 - size);
  }),
);

test('an import whose source stalls ends with its node', () =>
  scene(async ({ db }) => {
    const ended = assert.rejects(db.import(new ReadableStream<string>()), { code: 'ERR_CLOSED' });
    await db.close();
    await ended;
  }));

slow('a backup passes through files, gzip and web streams', async () => {
  await mkdir('.scratch', { recursive: true });
  await using folder = await mkdtempDisposable('.scratch/backups-');
  await using db = await NetworkDB.create({ bindAddress: '127.0.0.1', bindPort: 0 });
  const network = await db.joinNetwork('api');
  fill(network, 2_000);
  const path = `${folder.path}/backup.gz`;
  await pipeline(db.export(), createGzip(), createWriteStream(path));
  const body = ReadableStream.from(db.export()).pipeThrough(new TextEncoderStream());
  const whole = await new Response(body).bytes();
  for (const restore of [
    () => pipeline(createReadStream(path), createGunzip(), (source) => db.import(source)),
    () => db.import(new Response(whole).body!),
    () => db.import(whole),
  ]) {
    empty(network);
    assert.equal((await restore()).created, 2_000);
  }
  await assert.rejects(db.import(createReadStream(`${path}.absent`)), { code: 'ENOENT' });
  empty(network);
});

test('an import beats a delete that was made before it, and has not arrived', () =>
  scene(async ({ world, db, here, there }) => {
    lasting(here, 'a').set('k', 'v');
    await here.flush();
    world.partition([[world.node('n1')]]);
    lasting(there, 'a').delete('k');
    await world.sleep(30);
    const imported = db.import(FIRST_LINE + line() + LAST_LINE);
    await world.sleep(30);
    world.heal();
    await imported;
    await world.sleep(5_000);
    assert.deepEqual([contents(here), contents(there)], [['a/k=v'], ['a/k=v']]);
  }));

test('an import that runs out of room says that a part of it stays', () =>
  scene(
    async ({ db }) => {
      const lines = Array.from({ length: 30 }, (_, at) =>
        line({ key: `${at}`, value: 'x'.repeat(1_000) }),
      );
      const imported = db.import(FIRST_LINE + lines.join('') + LAST_LINE);
      await assert.rejects(imported, { code: 'ERR_TABLES_FULL', message: /only in part/ });
    },
    { limits: { maxBytes: 10_000 } },
  ));
