// A member that is still joining may lack any entry, so its tables must not pass for those of the cluster.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { every } from '../../../src/coordination/discovery/index.ts';
import { whyNotReady } from '../../../src/tools/diagnostics/probes.ts';
import { KEY, Shop } from '../../support/shop.ts';
import { slow } from '../../support/slow.ts';

/** Starts a member whose only seed is silent. It stays joining, and writes one entry. */
async function shopWithJoiner(): Promise<Shop> {
  const shop = new Shop();
  const { db } = await shop.spawnDb({ encryption: { keys: [KEY] } });
  db.on('warning', () => undefined);
  db.setBootstrap(['members.invalid']);
  await shop.settle(db.joinNetwork('shop', { waitForSync: false }));
  shop.flags(1).set('own', 1);
  assert.equal(db.network('shop')?.standing, 'joining');
  return shop;
}

slow('a backup, a change or a comparison is incomplete while no member is ready', async () => {
  const shop = await shopWithJoiner();
  for (const args of [
    ['export'],
    ['tables'],
    ['set', 'shop', 'flags', 'other', '2'],
    ['delete', 'shop', 'flags', 'other'],
  ]) {
    const { told, exitCode } = await shop.run(args);
    assert.match(told.join('\n'), /no member that answers is ready on the network "shop"/, args[0]);
    assert.equal(exitCode, 1, args[0]);
  }
  await shop.close();
});

test('get says that it reads from a joining member', async () => {
  const shop = await shopWithJoiner();
  const { told } = await shop.run(['get', 'shop', 'flags', 'checkout']);
  assert.match(
    told.join('\n'),
    /d1 is still joining, so entries may be missing[^]*unknown whether there is any key/,
  );
  await shop.close();
});

slow(
  'status, doctor and members say why a member waits for an existing network, and how to go on',
  async () => {
    const shop = new Shop();
    const { db } = await shop.spawnDb({ encryption: { keys: [KEY] }, existingNetworks: ['*'] });
    db.on('warning', () => undefined);
    await shop.settle(db.joinNetwork('shop', { waitForSync: false }));
    await shop.sleep(100);
    const printed = async (command: string): Promise<string> => {
      const { output, told } = await shop.run([command]);
      return [output, ...told].join(' ').replaceAll(/\s+/g, ' ');
    };
    const reason =
      /because existingNetworks .*start one member without NETWORKDB_EXISTING_NETWORKS/;
    for (const command of ['status', 'members']) assert.match(await printed(command), reason);
    await shop.sleep(10_000);
    assert.match(await printed('status'), /DEGRADED/);
    assert.match(await printed('doctor'), reason);
    assert.match(await printed('doctor'), /networkdb import of your backup ends this wait/);
    const entry = { network: 'shop', table: 'flags', key: 'sale', value: 'true' };
    const lines = [{ format: 'networkdb-export', version: 1 }, entry, { end: true }];
    const input = lines.map((line) => `${JSON.stringify(line)}\n`).join('');
    assert.equal((await shop.run(['import', 'backup.jsonl'], { input })).exitCode, 0);
    await shop.settle(db.network('shop')!.ready({ timeoutMs: 5_000 }));
    assert.equal(shop.flags(1).get('sale'), true);
    await shop.close();
  },
);

slow('members that have joined no network are a note, and the verdict stays OK', async () => {
  const shop = await Shop.of(2);
  const notes = async (): Promise<string> => {
    const { output, exitCode, told } = await shop.run(['status']);
    assert.deepEqual([output, exitCode], ['shop: OK, 3 members\n', 0]);
    return told.join();
  };
  const { db } = await shop.spawnDb({ encryption: { keys: [KEY] } });
  await shop.settle(db.join([shop.node(1).host]));
  await shop.sleep(2_000);
  assert.match(await notes(), /^note: d3 has joined no network/);
  await shop.settle(db.joinNetwork('shop'));
  await shop.sleep(2_000);
  assert.doesNotMatch(await notes(), /no network/);
  await shop.close();
});

slow(
  'doctor names a listed network that no member has joined, and keeps its exit code',
  async () => {
    const shop = await Shop.of(2);
    const existingNetworks = ['shop', 'shpo', 'billing'];
    const { db } = await shop.spawnDb({ encryption: { keys: [KEY] }, existingNetworks });
    await shop.settle(db.join([shop.node(1).host]));
    await shop.settle(db.joinNetwork('shop'));
    await shop.settle(shop.node(1).db.joinNetwork('billing'));
    await shop.sleep(2_000);
    const { output, exitCode } = await shop.run(['doctor']);
    const text = output.replaceAll(/\s+/g, ' ');
    assert.match(
      text,
      /no member has joined shpo, which NETWORKDB_EXISTING_NETWORKS .* lists on d3/,
    );
    assert.match(text, /: 1 existing network has no member/);
    assert.equal(exitCode, 0);
    const json = JSON.parse((await shop.run(['doctor', '--json'])).output) as {
      unjoinedNetworks: { network: string; members: string[] }[];
    };
    const found = json.unjoinedNetworks.map(({ members, network }) => [network, members]);
    assert.deepEqual(found, [['shpo', ['d3']]]);
    await shop.close();
  },
);

const WAITS = [
  ['a silent seed', true, /10\.9\.9\.9 has not answered.*take it off the seeds.*to 'ignore'/],
  ['a refusing seed', 'refuse', /10\.9\.9\.9 refuses connections.*start a member there/],
] as const;

for (const [what, verdict, reason] of WAITS) {
  slow(`within 15 s, the warning, the probe and doctor name ${what} and the way out`, async () => {
    const shop = new Shop();
    shop.network.dropDial = (_, to) => to.host === '10.9.9.9' && verdict;
    const { db } = await shop.spawnDb({ encryption: { keys: [KEY] } });
    const warnings: string[] = [];
    db.on('warning', ({ code, message }) => warnings.push(`${code} ${message}`));
    db.join(every(30_000, () => ['10.9.9.9'])).catch(() => undefined);
    await shop.settle(db.joinNetwork('shop', { waitForSync: false }));
    assert.equal((await shop.run(['doctor'])).exitCode, 0, 'a short wait is no problem');
    await shop.sleep(12_000 - (db.stats().tables.networks['shop']?.joiningMs ?? 0));
    assert.match(warnings.find((it) => it.startsWith('WARN_JOINING')) ?? '', reason);
    assert.match(whyNotReady(db) ?? '', reason);
    const { exitCode, output } = await shop.run(['doctor', '--json']);
    const { findings } = JSON.parse(output) as { findings: Record<string, string>[] };
    assert.deepEqual([exitCode, findings.map(({ code }) => code)], [1, ['joining']]);
    assert.match(findings[0]?.['problem'] ?? '', /10\.9\.9\.9[^(]*$/);
    assert.match(`${findings[0]?.['problem']} ${findings[0]?.['fix']}`, reason);
    await shop.close();
  });
}
