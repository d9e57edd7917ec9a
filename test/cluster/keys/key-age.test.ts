import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';

import { keyFingerprint } from '../../../src/codec/index.ts';
import { metrics } from '../../../src/tools/diagnostics/index.ts';
import { keyFileText, parseKeyFile } from '../../../src/cluster/keys/key-file-text.ts';
import { MemoryFiles } from '../../../src/simulator/index.ts';
import type { MemberNode } from '../../../testkit/memberlists.ts';
import { MemberCluster } from '../../../testkit/memberlists.ts';
import { withoutPreface } from '../../support/key-cluster.ts';
import { KEY, Shop } from '../../support/shop.ts';
import { slow } from '../../support/slow.ts';

const NEW = '08'.repeat(32);
const PATH = '/keys';
const SAMPLE = readFileSync('test/golden/key-file-2.1.txt', 'utf8');
const ROTATED = readFileSync('test/golden/key-file-2.1-rotated.txt', 'utf8');
const RULES = { label: '', lengths: [32] };

const isRotated = ({ member }: MemberNode): boolean =>
  member.keyring.list()[0]?.fingerprint !== keyFingerprint(KEY);

test('a scheduled rotation comes on time, although no process lives as long as the period', async () => {
  const cluster = new MemberCluster();
  const encryption = { keys: [KEY], rotateEveryMs: 60_000 };
  let node = await cluster.spawn({ encryption });
  for (const isDue of [false, false, true]) {
    const next = await cluster.spawn({ encryption });
    await cluster.settle(next.member.join([node.host]));
    await cluster.settle(node.member.leave());
    await cluster.settle(node.member.close());
    node = next;
    cluster.runFor(24_000);
    assert.equal(isRotated(node), isDue);
  }
  await cluster.close();
});

slow(
  'a new member reports the age of the key that it shares, and not that of another key',
  async () => {
    const shop = await Shop.of(1, { encryption: { keys: [KEY, NEW] } });
    await shop.sleep(100_000);
    await shop.add({ encryption: { keys: [KEY, NEW] } });
    await shop.add({ encryption: { keys: [NEW, KEY] } });
    await shop.sleep(1000);
    const isOld = shop.dbs.map(({ db }) => {
      const age = metrics(db).find(({ name }) => name === 'networkdb_key_age_seconds');
      return (age?.samples[0]?.value ?? 0) > 100;
    });
    assert.deepEqual(isOld, [true, true, false]);
    await shop.close();
  },
);

for (const [origin, text, rotateEveryMs, isKept] of [
  ['that the member creates', null, false, true],
  ['that was written by hand, on a member with a schedule,', KEY, 600_000, true],
  ['that was written by hand, on a member without a schedule,', KEY, false, false],
] as const) {
  const outcome = isKept ? "keeps the key's age over a restart" : 'gets no state';
  test(`a key file ${origin} ${outcome}`, async () => {
    const cluster = new MemberCluster();
    const files = new MemoryFiles();
    if (text !== null) files.set(PATH, text);
    const encryption = { keys: [KEY], keyFile: PATH, rotateEveryMs };
    const seed = await cluster.spawn({ encryption: { keys: [KEY], rotateEveryMs: 600_000 } });
    cluster.runFor(50_000);
    const first = await cluster.spawn({ encryption }, { files });
    await cluster.settle(first.member.join([seed.host]));
    cluster.runFor(5000);
    for (const { member } of [seed, first]) await cluster.settle(member.close());
    const second = await cluster.spawn({ encryption }, { files });
    assert.equal(second.member.stats().keyAgeMs >= 55_000, isKept);
    if (text !== null)
      assert.deepEqual([files.get(PATH), files.get(`${PATH}.state`) !== null], [text, isKept]);
    await cluster.close();
  });
}

test('writing the unchanged key into the key file before the first rotation keeps its age', async () => {
  const cluster = new MemberCluster();
  const files = new MemoryFiles();
  files.set(PATH, KEY);
  const encryption = { keyFile: PATH, rotateEveryMs: 600_000 };
  const first = await cluster.spawn({ encryption }, { files });
  cluster.runFor(50_000);
  files.set(PATH, KEY);
  cluster.runFor(5000);
  await cluster.settle(first.member.close());
  const second = await cluster.spawn({ encryption }, { files });
  assert.ok(second.member.stats().keyAgeMs >= 55_000);
  await cluster.close();
});

test('the golden key file of version 2.1 is read and written back, and its date counts only for its key', () => {
  const keys = parseKeyFile(SAMPLE, RULES);
  assert.deepEqual([keys.usedAt, keys.listed], [1766293200000, ['9be01d77']]);
  assert.equal(
    withoutPreface(keyFileText(keys, '')),
    withoutPreface(SAMPLE).replace(/^#: listed .*\n/m, ''),
  );
  assert.equal(parseKeyFile(SAMPLE.replace(/^hex:.*/m, NEW), RULES).usedAt, null);
});

test('the golden key file with a narrow key is read and written back', () => {
  const keys = parseKeyFile(ROTATED, RULES);
  assert.deepEqual(keys.narrow, [keys.ring[0]?.fingerprint]);
  assert.equal(withoutPreface(keyFileText(keys, '')), withoutPreface(ROTATED));
});

test('the schedule goes on after keyring.use with the only configured key', async () => {
  const cluster = new MemberCluster();
  const key = 'a1'.repeat(32);
  const encryption = { keys: [key], rotateEveryMs: 60_000 };
  const [one, two] = [await cluster.spawn({ encryption }), await cluster.spawn({ encryption })];
  await cluster.settle(two.member.join([one.host]));
  await cluster.settle(one.member.rotateKey({ revoke: false }));
  for (const { member } of [one, two]) member.keyring.use(key);
  const [configured] = one.member.keyring.list();
  cluster.runFor(80_000);
  const names = [one, two].map(({ member }) =>
    member.keyring.list().map((each) => each.fingerprint),
  );
  assert.deepEqual(names[0], names[1]);
  assert.notEqual(names[0]![0], configured!.fingerprint);
  await cluster.close();
});
