import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { StoredEntry } from '../../../src/networkdb/index.ts';
import { inspect, utf8 } from '../../../src/networkdb/index.ts';
import type { SimNode } from '../../../src/simulator/index.ts';
import { simulate } from '../../../src/simulator/index.ts';

async function write({ db }: SimNode, network: string, value: string): Promise<StoredEntry> {
  const stored: StoredEntry[] = [];
  inspect(db).watchEntries((entry) => stored.push(entry));
  (await db.joinNetwork(network)).table('t', utf8()).set('key', value);
  assert.ok(stored[0]);
  return stored[0];
}

test('a kept checksum that drifts from its entries fails the simulation', async () => {
  const run = simulate({ nodes: 1, checks: true }, async (world) => {
    const { group } = await write(world.node('n1'), 'prod', 'up');
    await world.sleep(3_000);
    group.entries.checksum.hashB ^= 1;
    await world.sleep(3_000);
  });
  await assert.rejects(run, { checker: 'sums', expected: /equals the recomputed one/ });
});

test('two nodes with equal checksums and different entries fail the simulation', async () => {
  const run = simulate({ nodes: 1, checks: true }, async (world) => {
    const { hashA, hashB } = await write(world.node('n1'), 'prod', 'up');
    const entry = await write(await world.spawn({ join: false }), 'prod', 'down');
    for (const checksum of [entry, entry.group.entries.checksum])
      Object.assign(checksum, { hashA, hashB });
    await world.sleep(3_000);
  });
  await assert.rejects(run, { checker: 'sums', expected: /equal sums mean equal states/ });
});

for (const field of ['records', 'state'] as const) {
  for (const [fault, checksumOf, expected] of [
    ['ignores a change', () => 0, /equal sums mean equal states/],
    [
      'differs between nodes that agree',
      (name: string) => name.charCodeAt(1),
      /equal states have equal sums/,
    ],
  ] as const) {
    test(`a push/pull checksum of the ${field} that ${fault} fails the simulation`, async () => {
      const run = simulate({ nodes: 2, checks: true }, async (world) => {
        for (const { db, name } of world.nodes) {
          const real = inspect(db).pushPullSums;
          inspect(db).pushPullSums = () => ({
            ...real(),
            [field]: Uint8Array.of(checksumOf(name)),
          });
          await db.joinNetwork('prod');
        }
        await world.sleep(3_000);
        await world.node('n2').stop();
        await world.sleep(3_000);
      });
      await assert.rejects(run, { checker: 'sums', expected });
    });
  }
}

const long = (middle: string): string => middle.padStart(1_000).padEnd(2_001);

for (const [where, network, value] of [
  ['the middle of a long value', 'prod', long('b')],
  ['the last byte of a long value', 'prod', `${long('a').slice(0, -1)}!`],
  ['their network', 'test', long('a')],
] as const) {
  test(`writes that differ only in ${where} have different checksums`, async () => {
    const [one, other] = [await firstWrite('prod', long('a')), await firstWrite(network, value)];
    assert.equal(other.time, one.time);
    assert.notEqual(other.hashA, one.hashA);
  });
}

async function firstWrite(network: string, value: string): Promise<StoredEntry> {
  return (await simulate({ nodes: 1 }, (world) => write(world.node('n1'), network, value))).value;
}
