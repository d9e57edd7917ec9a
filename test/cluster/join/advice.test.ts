// The advice about seeds, strangers and the peers file, followed to its end. `ways-out.test.ts` has the waits of a start.
import assert from 'node:assert/strict';

import { every } from '../../../src/coordination/discovery/index.ts';
import type { NetworkDBOptions } from '../../../src/index.ts';
import { MemoryFiles } from '../../../src/simulator/index.ts';
import {
  assertShared,
  neverWarns,
  restart,
  scenes,
  start,
  startPair,
  staysQuiet,
  warned,
} from '../../support/advice.ts';

const scene = scenes();
const KEYED: NetworkDBOptions = { encryption: { keys: ['ab'.repeat(32)] } };
const OTHER_KEY: NetworkDBOptions = { encryption: { keys: ['cd'.repeat(32)] } };

// @follows WARN_JOIN_PARTIAL
scene('a dead seed: off the seeds, it raises no warning', async (world) => {
  const seed = await start(world);
  const first = await start(world);
  await first.db.join([seed.process.host, '10.9.9.9']);
  await warned(world, first, /^WARN_JOIN_PARTIAL.*gone for good, take them off the seeds/);
  await neverWarns(world, await restart(world, first, {}, { seed }), /^WARN/);
});

// @follows WARN_ALONE
scene('wrong seeds: the right ones bring its writes to the others', async (world) => {
  const [other, lone] = [await start(world), await start(world)];
  let seeds: string[] = [];
  await lone.db.join(every(1_000, () => seeds));
  lone.settings.set('vat', '19');
  await warned(world, lone, /^WARN_ALONE.*Its writes are on no other member.*check its seeds/);
  assert.equal(other.settings.size, 0);
  seeds = [other.process.host];
  await world.until(() => other.settings.has('vat'));
  await staysQuiet(world, lone, /^WARN_ALONE/);
});

// @follows WARN_SEEDS
scene('a seed whose port has moved: without the port, it raises no warning', async (world) => {
  const options = { ...KEYED, bindPorts: { from: 7946, to: 7950 } };
  const gone = await start(world, options);
  const { host } = gone.process;
  const moved = await start(world, options, { host, seed: gone });
  await gone.db.stop();
  const first = await start(world, options);
  await first.db.join(every(60_000, () => [`${host}:7946`]));
  await warned(world, first, /^WARN_SEEDS: nothing listens .* leave the port out of the seed/);
  const next = await restart(world, first, options);
  await next.db.join(every(60_000, () => [host]));
  await assertShared(world, moved, next);
  await neverWarns(world, next, /^WARN_SEEDS/);
});

scene('a failing source of seeds: the members stay, and a repair ends it', async (world) => {
  const [other, member] = [await start(world), await start(world)];
  let isBroken = false;
  const seeds = (): string[] => (isBroken ? assert.fail('down') : [other.process.host]);
  await member.db.join(every(1_000, seeds));
  isBroken = true;
  await warned(world, member, /^WARN_SEEDS.*down. Known members stay; repair it/);
  await assertShared(world, other, member);
  isBroken = false;
  await staysQuiet(world, member, /^WARN_SEEDS/);
});

// @follows WARN_FOREIGN_TRAFFIC ERR_JOIN_FAILED
// @follows ERR_LABEL_MISMATCH ERR_KEY_MISMATCH ERR_NOT_SEALED ERR_SEALED ERR_CODEC_OTHER_WIRE
for (const [cause, ours, theirs, advice] of [
  ['ERR_LABEL_MISMATCH', { label: 'blue' }, { label: 'red' }, 'give both sides the same label'],
  ['ERR_KEY_MISMATCH', KEYED, OTHER_KEY, 'restart it with your current configuration'],
  ['ERR_NOT_SEALED', KEYED, {}, 'restart it with your current configuration'],
  ['ERR_SEALED', {}, KEYED, 'give this node the encryption.keys of that one'],
  ['ERR_CODEC_OTHER_WIRE', {}, { wire: 'memberlist' }, 'give both sides the same wire option'],
] as const)
  scene(`a joiner that causes ${cause}: "${advice}" lets it in`, async (world) => {
    const [seed, stranger] = [await start(world, ours), await start(world, theirs)];
    const causes: unknown[] = [];
    seed.db.on('warning', ({ fields }) => causes.push(fields['code']));
    await assert.rejects(stranger.db.join([seed.process.host]), {
      code: 'ERR_JOIN_FAILED',
      message: /Nothing was shared. Join again once they run with your keys, label and wire/,
    });
    await warned(world, seed, new RegExp(`^WARN_FOREIGN_TRAFFIC.*${advice}`));
    assert.ok(causes.includes(cause), causes.join());
    const [wrong, right, options] = advice.includes('this node')
      ? [seed, stranger, theirs]
      : [stranger, seed, ours];
    await assertShared(world, right, await restart(world, wrong, options, { seed: right }));
    await staysQuiet(world, right, /^WARN_FOREIGN_TRAFFIC/);
  });

// @follows WARN_PEERS_FILE
scene('a peers file that is none: without it, the member has its tables', async (world) => {
  const [seed, files] = [(await startPair(world))[0], new MemoryFiles()];
  const options = { rejoin: { peersFile: '/peers' } };
  seed.settings.set('vat', '19');
  files.set('/peers', 'something else');
  const first = await start(world, options, { files, seed });
  await warned(world, first, /^WARN_PEERS_FILE.*It holds no tables.*or delete it/);
  const next = await restart(world, first, options, { files: new MemoryFiles(), seed });
  assert.equal(next.settings.get('vat'), '19');
  await neverWarns(world, next, /^WARN_PEERS_FILE/);
});

for (const [mistaken, advice] of [
  ['${SEED}', 'write its value'],
  ['dns+shop.internal', 'write NAME or NAME:PORT'],
  ['shop.internal,shop.internal', 'give each seed by itself'],
] as const)
  scene(`the seed ${mistaken}: "${advice}" finds the cluster`, async (world) => {
    const [seed, member] = [await start(world), await start(world)];
    world.names.set('shop.internal', [seed.process.host]);
    await assert.rejects(member.db.join([mistaken]));
    await warned(world, member, new RegExp(`^WARN_SEEDS: the seed .*: ${advice}`));
    assert.equal(await member.db.join(['shop.internal']), 1);
    await assertShared(world, seed, member);
  });

scene('seeds on another network: the named address lets them reach it', async (world) => {
  const seed = await start(world, {}, { host: '100.64.0.7' });
  const interfaces = ['10.1.0.2', '100.64.0.2'].map((host) => ({
    host,
    prefixBits: 24,
    isInternal: false,
    hasDefaultRoute: host === '10.1.0.2',
  }));
  const startWith = (options: NetworkDBOptions) => {
    const sourceHost = (_: string, done: (host: string) => void): void => done('100.64.0.2');
    const transport = world.network.transport({ host: '100.64.0.2', interfaces });
    const ports = () => ({ transport: Object.assign(transport, { sourceHost }) });
    return start(world, { bindAddress: '0.0.0.0', ...options }, { seed, ports });
  };
  const lost = await startWith({});
  const words = /^WARN_ADVERTISE_MISMATCH.*are on another network.*NETWORKDB_ADVERTISE=(\S+)/;
  const [advertiseAddress = ''] = await warned(world, lost, words);
  await lost.db.close();
  const found = await startWith({ advertiseAddress });
  await assertShared(world, seed, found);
  await neverWarns(world, found, /^WARN_ADVERTISE/);
});
