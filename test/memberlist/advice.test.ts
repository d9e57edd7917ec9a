// The advice about addresses, paths, clocks and encryption, followed to its end.
import assert from 'node:assert/strict';

import { every } from '../../src/coordination/discovery/index.ts';
import type { NetworkDBOptions } from '../../src/index.ts';
import { json } from '../../src/index.ts';
import type { InterfaceAddress, Transport } from '../../src/runtime/index.ts';
import type { World } from '../../src/simulator/index.ts';
import type { Where } from '../support/advice.ts';
import {
  assertShared,
  neverWarns,
  restart,
  scenes,
  start,
  startPair,
  staysQuiet,
  warned,
} from '../support/advice.ts';
import { MovingTransport } from '../support/ports/moving-transport.ts';

const scene = scenes();
const keys = ['ab'.repeat(32)];
const KEYED: NetworkDBOptions = { encryption: { keys } };
const EVERYWHERE: NetworkDBOptions = { bindAddress: '0.0.0.0' };

function interfacesOf(...hosts: string[]): InterfaceAddress[] {
  return hosts.map((host) => ({ host, prefixBits: 24, isInternal: host.startsWith('127.') }));
}

/** A machine that lists these addresses, and that the others reach at `host`. */
function machine(world: World, host: string, ...listed: string[]): Where {
  const interfaces = interfacesOf(...listed);
  return { host, ports: () => ({ transport: world.network.transport({ host, interfaces }) }) };
}

// Addresses

// @follows ERR_ADDRESS_IN_USE
scene('a port in use: another port works, and so does this one once it is free', async (world) => {
  const first = await start(world, { bindPort: 7946 });
  const { host } = first.process;
  await assert.rejects(start(world, { bindPort: 7946 }, { host }), {
    code: 'ERR_ADDRESS_IN_USE',
    message: /stop the process that has it, or choose another port/,
  });
  await start(world, { bindPort: 7947 }, { host });
  await first.db.stop();
  await start(world, { bindPort: 7946 }, { host });
});

scene('a range of ports that is used up: a wider one has room', async (world) => {
  const upTo = (to: number): NetworkDBOptions => ({ bindPorts: { from: 7946, to } });
  const { host } = (await start(world, upTo(7946))).process;
  await assert.rejects(start(world, upTo(7946), { host }), /widen bindPorts/);
  assert.equal((await start(world, upTo(7947), { host })).db.localMember.port, 7947);
});

// @follows ERR_ADDRESS_UNAVAILABLE
scene("another machine's address: without bindAddress, the member starts", async (world) => {
  await assert.rejects(start(world, { bindAddress: '10.9.9.9' }), {
    code: 'ERR_ADDRESS_UNAVAILABLE',
    message: /set bindAddress to an address of this machine, or leave it out/,
  });
  const seed = await start(world, { bindAddress: undefined as never });
  await assertShared(world, seed, await start(world, {}, { seed }));
});

// @follows WARN_ADVERTISE_LOOPBACK
scene('only loopback: with advertiseAddress, other machines share the tables', async (world) => {
  const where = machine(world, '10.1.0.1', '127.0.0.1');
  const hidden = await start(world, EVERYWHERE, where);
  await warned(world, hidden, /^WARN_ADVERTISE_LOOPBACK.*set .* or advertiseAddress/);
  const seed = await restart(world, hidden, { ...EVERYWHERE, advertiseAddress: '10.1.0.1' }, where);
  await assertShared(world, seed, await start(world, {}, { seed }));
  await neverWarns(world, seed, /^WARN_ADVERTISE/);
});

// @follows WARN_ADVERTISE_GUESSED
for (const [at, what] of ['address', 'network'].entries())
  scene(
    `a wrong guess: with the ${what} that the warning names, others reach it`,
    async (world) => {
      const where = machine(world, '10.2.0.1', '10.1.0.1', '10.2.0.1');
      const guesser = await start(world, EVERYWHERE, where);
      const words = /^WARN_ADVERTISE_GUESSED.* reach it at (\S+), set .* its network \((\S+)\)/;
      const advertiseAddress = (await warned(world, guesser, words))[at]!;
      const seed = await restart(world, guesser, { ...EVERYWHERE, advertiseAddress }, where);
      await assertShared(world, seed, await start(world, {}, { seed }));
      await neverWarns(world, seed, /^WARN_ADVERTISE/);
    },
  );

// @follows WARN_ADVERTISE_MISMATCH
scene('an address that leads nowhere: one that peers reach ends the warning', async (world) => {
  const seed = await start(world);
  const lost = await start(world, { advertiseAddress: '10.9.9.9' }, { seed });
  const words = /^WARN_ADVERTISE_MISMATCH.*this machine \((\S+)\): .*that peers can reach/;
  const [advertiseAddress = ''] = await warned(world, lost, words, 300_000);
  const found = await restart(world, lost, { advertiseAddress }, { seed });
  await assertShared(world, seed, found);
  await neverWarns(world, found, /^WARN_(ADVERTISE|UNREACHED)/);
});

scene('two members with one address: with its own, each reaches the other', async (world) => {
  const seed = await start(world);
  const twin = await start(world, { advertiseAddress: seed.process.host }, { host: '10.1.0.1' });
  void twin.db.join(every(5_000, () => [seed.process.host])).catch(() => undefined);
  await warned(world, twin, /^WARN_ADVERTISE_MISMATCH.*both advertise.*give each its own address/);
  const next = await restart(world, twin, { advertiseAddress: '10.1.0.1' }, { seed });
  await assertShared(world, seed, next);
  await neverWarns(world, next, /^WARN_ADVERTISE/);
});

/** Starts a member beside another, and moves its machine to `10.2.0.1`. */
async function startAndMove(world: World, options: NetworkDBOptions) {
  const seed = await start(world);
  const transport = new MovingTransport(world.network.transport({ host: '10.1.0.1' }));
  const where = { seed, host: '10.1.0.1', ports: () => ({ transport }) };
  const mover = await start(world, { ...EVERYWHERE, ...options }, where);
  await assertShared(world, seed, mover);
  transport.unplug([]);
  transport.plugIn(world.network.transport({ host: '10.2.0.1' }), () => undefined);
  return { seed, mover };
}

// @follows WARN_ADDRESS_CHANGED
scene(
  'a new address: the member keeps its tables, and a corrected seed finds it',
  async (world) => {
    const { seed, mover } = await startAndMove(world, {});
    const words = /^WARN_ADDRESS_CHANGED.* to (\S+); .*It keeps its tables: only correct the seeds/;
    const [host = ''] = await warned(world, mover, words);
    assert.equal(mover.settings.size, 2);
    await assertShared(world, seed, mover);
    assert.equal(await (await start(world)).db.join([host]), 1);
  },
);

scene('a fixed address that is lost: writes arrive after a restart with another', async (world) => {
  const { seed, mover } = await startAndMove(world, { advertiseAddress: '10.1.0.1' });
  const words = /^WARN_ADDRESS_CHANGED.*restart it with .* one that the machine has \((\S+)\)/;
  const [host = ''] = await warned(world, mover, words);
  await mover.db.close();
  const next = await start(world, { advertiseAddress: host }, { seed, host });
  await assertShared(world, seed, next);
  await neverWarns(world, next, /^WARN_ADDRESS/);
});

// Paths

// @follows WARN_UDP_BLOCKED
scene('blocked UDP: writes arrive meanwhile, and open ports end the warning', async (world) => {
  const [a, b] = await startPair(world);
  world.cut(a.process, b.process, 'both', 'packets');
  await warned(world, a, /^WARN_UDP_BLOCKED.*allow inbound UDP.*Until then, writes.* take longer/);
  await assertShared(world, a, b);
  world.heal();
  await staysQuiet(world, a, /UDP/);
});

// @follows WARN_NO_LINK
scene('blocked TCP: small writes arrive, and all works once it is allowed', async (world) => {
  const [a, b] = await startPair(world, { compression: false });
  const [caller, server] = [a, b].map(({ network }) =>
    network.service('echo', { request: json(), reply: json() }),
  );
  server!.serve((request) => request);
  world.cut(a.process, b.process, 'both', 'streams');
  for (let at = 0; at < 60; at += 1) {
    a.settings.set('logo', `${at}`.padEnd(5_000));
    await world.sleep(1_000);
  }
  await warned(world, a, /^WARN_NO_LINK.*large ones need a third member.*calls .* fail. Allow TCP/);
  await assert.rejects(caller!.call(b.db.name, 1), /could not be sent, so check the path/);
  await assertShared(world, a, b);
  assert.equal(b.settings.has('logo'), false);
  world.heal();
  await world.until(() => b.settings.has('logo'));
  await staysQuiet(world, a, /^WARN_NO_LINK/);
  assert.equal(await caller!.call(b.db.name, 1), 1);
});

for (const what of ['a call', 'a call and then writes'])
  scene(`blocked TCP is named within half a minute of ${what}`, async (world) => {
    const [a, b] = await startPair(world, { compression: false });
    await world.sleep(2_000);
    world.cut(a.process, b.process, 'both', 'streams');
    const calling = a.network.service('echo', json()).call(b.db.name, 1);
    await assert.rejects(calling, /could not be sent/);
    if (what !== 'a call') a.settings.set('logo', 'x'.repeat(5_000));
    await warned(world, a, /^WARN_NO_LINK/, 30_000);
    world.heal();
    await staysQuiet(world, a, /^WARN_NO_LINK/);
  });

// @follows WARN_PATH_MTU
for (const cure of ['the MTU of the path', 'maxPacketBytes'])
  scene(`a small MTU: correcting ${cure} ends the warning`, async (world) => {
    world.setLinks({ maxPacketBytes: 1_250 });
    const [a, b] = await startPair(world);
    const words = /^WARN_PATH_MTU.*raise the MTU of the path.*maxPacketBytes to (\d+) on all/;
    const [size] = await warned(world, a, words, 600_000);
    if (cure === 'maxPacketBytes') {
      const options = { maxPacketBytes: Number(size) };
      const seed = await restart(world, a, options, { seed: b });
      await assertShared(world, seed, await restart(world, b, options, { seed }));
      return neverWarns(world, seed, /^WARN_PATH_MTU/);
    }
    world.setLinks({ maxPacketBytes: 1_472 });
    await assertShared(world, a, b);
    await staysQuiet(world, a, /^WARN_PATH_MTU/);
  });

// @follows WARN_OVERSIZE
scene('a record that fits no packet: a higher maxPacketBytes ends the warning', async (world) => {
  const tags = { a: 'x'.repeat(200), b: 'x'.repeat(140) };
  const narrow = await start(world, { maxPacketBytes: 512 });
  const large = { nodeName: 'n'.repeat(128), hostname: 'h'.repeat(128), tags };
  const seed = await start(world, large, { seed: narrow });
  await warned(world, narrow, /^WARN_OVERSIZE.*only push\/pull carries it: raise maxPacketBytes/);
  await assertShared(world, seed, narrow);
  const wide = await restart(world, narrow, { maxPacketBytes: 1_400 }, { seed });
  await neverWarns(world, wide, /^WARN_OVERSIZE/);
});

// Clocks and options

// @follows WARN_CLOCK_BEHIND
scene('a clock that is behind: a restart with the right date ends the warning', async (world) => {
  const seed = await start(world, KEYED);
  const late = await start(world, KEYED, { seed, dateOffsetMs: -3_600_000 });
  await warned(world, late, /^WARN_CLOCK_BEHIND.*synchronise the clocks.*can beat a later one/);
  await neverWarns(world, await restart(world, late, KEYED, { seed }), /^WARN_CLOCK/);
});

scene('a probe interval in seconds: the value that the warning names ends it', async (world) => {
  const hasty = await start(world, { probe: { intervalMs: 2, timeoutMs: 1 } });
  const [intervalMs] = await warned(world, hasty, /^WARN_USAGE.*meant seconds, set it to (\d+)/);
  const calm = await restart(world, hasty, { probe: { intervalMs: Number(intervalMs) } });
  await neverWarns(world, calm, /^WARN_USAGE/);
});

// @follows WARN_LIMIT
scene('a full member table: with a higher limit, the member lists all', async (world) => {
  const [seed] = await startPair(world);
  const small = await start(world, { limits: { maxMembers: 3 } }, { seed });
  await start(world, {}, { seed });
  await warned(world, small, /^WARN_LIMIT: limits.maxMembers: .*raise (it|the limit) on all/);
  const { db } = await restart(world, small, { limits: { maxMembers: 10 } }, { seed });
  await world.until(() => db.members().length === 4);
});

// Encryption

/** A simulated network needs no encryption, so this one does not say that it is simulated. */
const REAL: Where = {
  ports: ({ runtime }) => ({
    transport: Object.assign(new MovingTransport(runtime.transport as Transport), {
      isSimulated: false,
    }),
  }),
};

// @follows WARN_PUBLIC_UNENCRYPTED WARN_UNENCRYPTED
for (const [code, host, encryption, advice] of [
  ['WARN_PUBLIC_UNENCRYPTED', '203.0.113.1', undefined, 'encryption.keys'],
  ['WARN_PUBLIC_UNENCRYPTED', '203.0.113.1', { keys, verifyIncoming: false }, 'verifyIncoming'],
  ['WARN_UNENCRYPTED', '10.1.0.1', { keys, verifyIncoming: false }, 'verifyIncoming'],
  [
    'WARN_UNENCRYPTED',
    '10.1.0.1',
    { keys, verifyIncoming: false, verifyOutgoing: false },
    'verifyOutgoing',
  ],
] as const)
  scene(`${code}: with ${advice}, a process without the key stays out`, async (world) => {
    const where = { host, ...(encryption && REAL) };
    const open = await start(world, encryption ? { encryption } : {}, where);
    await warned(world, open, new RegExp(`^${code}.*: set \\S*${advice}`));
    const seed = await restart(world, open, KEYED, where);
    assert.equal((await start(world, {}, { seed })).db.members().length, 1);
    await neverWarns(world, seed, /UNENCRYPTED/);
  });

scene('open on purpose: allowUnencrypted ends the warning', async (world) => {
  const encryption = { keys, verifyIncoming: false };
  const open = await start(world, { encryption }, REAL);
  await warned(world, open, /^WARN_UNENCRYPTED.*set allowUnencrypted to true if that is meant/);
  const meant = await restart(world, open, { encryption, allowUnencrypted: true }, REAL);
  await neverWarns(world, meant, /UNENCRYPTED/);
});
