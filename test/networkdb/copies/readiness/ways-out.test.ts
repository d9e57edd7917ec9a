// Each scene leaves a member joining, reads the advice in its warning, and follows it.
import assert from 'node:assert/strict';

import type { JoinClusterOptions } from '../../../../src/index.ts';
import type { World } from '../../../../src/simulator/index.ts';
import { simulate } from '../../../../src/simulator/index.ts';
import { slowAfterFirst } from '../../../support/slow.ts';
import type { Replica } from './replicas.ts';
import { cutOff, hostOf, OTHER_KEY, startHolders, startService, vanish } from './replicas.ts';

const DNS: JoinClusterOptions = { seeds: ['members'] };
const OWN_PORTS: JoinClusterOptions = { bindPorts: { from: 17946, to: 17977 } };

/** A step that the warning names. It returns the member that must become ready, if that is a new process. */
type Step = (() => Promise<Replica | undefined>) | (() => void);

interface Stuck {
  readonly member: Replica;
  /** By the words of the advice. */
  readonly steps: Readonly<Record<string, readonly [step: Step, result: 'copy' | 'empty']>>;
}

const declare = slowAfterFirst();

/** Declares a test for each piece of advice. */
function scene(
  what: string,
  advice: readonly string[],
  stage: (world: World) => Promise<Stuck>,
): void {
  for (const words of advice)
    declare(`${what}: "${words}" ends the wait`, async () => {
      await simulate({}, async (world) => {
        const { member, steps } = await stage(world);
        await world.sleep(75_000);
        assert.equal(member.network.standing, 'joining');
        const warning = member.warnings.findLast((it) => it.startsWith('WARN_JOINING')) ?? '';
        assert.ok(warning.includes(words), warning);
        const [step, result] = steps[words]!;
        const { network, settings } = (await step()) ?? member;
        await network.ready({ timeoutMs: 60_000 });
        assert.equal(settings.has('vat'), result === 'copy');
      });
    });
}

function list(world: World, ...hosts: number[]): undefined {
  world.names.set('members', hosts.map(hostOf));
}

function restart(
  world: World,
  { process }: Replica,
  options: JoinClusterOptions,
  service = 'prod',
): Promise<Replica> {
  process.crash();
  const at = Number(process.host.split('.').at(-1));
  return startService(world, at, options, { files: process.files, service });
}

/** What `networkdb forget` sends to each member. */
async function forget(members: readonly Replica[], names: readonly string[]): Promise<undefined> {
  for (const { db } of members)
    for (const name of names) {
      const { host, port } = db.localMember;
      await Array.fromAsync(db.queries.ask({ host, port }, { ask: 'forget', name }));
    }
}

/** The members that the latest warning tells the operator to forget. */
function namedBy({ warnings }: Replica): string[] {
  const warning = warnings.findLast((it) => it.startsWith('WARN_JOINING')) ?? '';
  return /networkdb forget (?:for each of )?([^;)]+?)(?:, or |;|\))/.exec(warning)![1]!.split(', ');
}

const OFF_THE_SEEDS = 'take it off the seeds';
const IGNORE = "NETWORKDB_SILENT_SEEDS to 'ignore'";
const FORGET = 'run networkdb forget';
const SAME_KEY = 'the same CLUSTER_KEYS';
const PORTS = 'its own ports';

// @follows WARN_JOINING
scene('more silent hosts than ready ones', [FORGET, OFF_THE_SEEDS, IGNORE], async (world) => {
  list(world, 1, 2, 3);
  const [last, ...dead] = await startHolders(world, [1, 2, 3], DNS);
  vanish(world, dead);
  await world.sleep(60_000);
  list(world, 1, 2, 3, 4);
  const member = await startService(world, 4, DNS);
  return {
    member,
    steps: {
      [FORGET]: [() => forget([last, member], namedBy(member)), 'copy'],
      [OFF_THE_SEEDS]: [() => list(world, 1, 4), 'copy'],
      [IGNORE]: [() => restart(world, member, { ...DNS, silentSeeds: 'ignore' }), 'copy'],
    },
  };
});

scene('a silent seed', [OFF_THE_SEEDS, IGNORE], async (world) => {
  list(world, 1, 2);
  cutOff(world, 1);
  const member = await startService(world, 2, DNS);
  return {
    member,
    steps: {
      [OFF_THE_SEEDS]: [() => list(world, 2), 'empty'],
      [IGNORE]: [() => restart(world, member, { ...DNS, silentSeeds: 'ignore' }), 'empty'],
    },
  };
});

scene('a silent holder beside another service', [FORGET, OFF_THE_SEEDS], async (world) => {
  list(world, 1, 2);
  const other = await startService(world, 1, DNS, { service: 'billing' });
  // Without a keeper, so that the entries are lost with their holder.
  const holder = await startService(world, 2, { ...DNS, tables: { copies: 1 } });
  await Promise.all([other.network.ready(), holder.network.ready()]);
  await world.sleep(3_000);
  holder.settings.set('vat', '19');
  await world.sleep(3_000);
  vanish(world, [holder]);
  await world.sleep(60_000);
  list(world, 1, 2, 3);
  const member = await startService(world, 3, DNS);
  return {
    member,
    steps: {
      [FORGET]: [() => forget([other, member], namedBy(member)), 'empty'],
      [OFF_THE_SEEDS]: [() => list(world, 1, 3), 'empty'],
    },
  };
});

scene('a failed lookup', ['repair the lookup', IGNORE], async (world) => {
  list(world, 1, 2);
  await startHolders(world, [1]);
  world.names.setFailing(true);
  const member = await startService(world, 2, DNS);
  return {
    member,
    steps: {
      'repair the lookup': [() => world.names.setFailing(false), 'copy'],
      [IGNORE]: [() => restart(world, member, { ...DNS, silentSeeds: 'ignore' }), 'empty'],
    },
  };
});

scene('closed ports', ['start a member there', OFF_THE_SEEDS], async (world) => {
  list(world, 1, 2);
  const member = await startService(world, 2, { ...DNS, dns: { cacheMs: 10_000 } });
  const soon = async (): Promise<undefined> =>
    member.network.ready({ timeoutMs: 20_000 }).then(() => undefined);
  return {
    member,
    steps: {
      'start a member there': [() => startService(world, 1, DNS).then(soon), 'empty'],
      [OFF_THE_SEEDS]: [() => (list(world, 2), soon()), 'empty'],
    },
  };
});

scene('a host that answers only over UDP', ['open the TCP port'], async (world) => {
  list(world, 1, 2);
  await startHolders(world, [1]);
  world.network.dropDial = (from, to) => from !== to.host && 'refuse';
  const member = await startService(world, 2, DNS);
  const open = (): undefined => void (world.network.dropDial = null);
  return { member, steps: { 'open the TCP port': [open, 'copy'] } };
});

scene('a seed with another key', [SAME_KEY, PORTS], async (world) => {
  const options = { seeds: [1, 2].map(hostOf) };
  await startHolders(world, [1], options);
  const member = await startService(world, 2, { ...options, ...OTHER_KEY });
  return {
    member,
    steps: {
      [SAME_KEY]: [() => restart(world, member, options), 'copy'],
      [PORTS]: [() => restart(world, member, { ...options, ...OTHER_KEY, ...OWN_PORTS }), 'empty'],
    },
  };
});

scene('a seed that most others outvote', ['give it the current one'], async (world) => {
  const options = { seeds: [1, 2, 3].map(hostOf) };
  const odd = await startService(world, 1, { ...options, ...OTHER_KEY });
  await startService(world, 2, options);
  const member = await startService(world, 3, options);
  const cure = (): Promise<undefined> => restart(world, odd, options).then(() => undefined);
  return { member, steps: { 'give it the current one': [cure, 'empty'] } };
});

scene('a saved peer whose address another cluster has', ['delete the file'], async (world) => {
  const options = { rejoin: { peersFile: 'peers' } };
  const [peer] = await startHolders(world, [1]);
  const earlier = await startService(world, 2, { ...options, seeds: [hostOf(1)] });
  await earlier.network.ready();
  await earlier.db.stop();
  await restart(world, peer, OTHER_KEY);
  const member = await restart(world, earlier, options);
  const withoutFile = (): Promise<Replica> => (
    member.process.crash(),
    startService(world, 2, options)
  );
  return { member, steps: { 'delete the file': [withoutFile, 'empty'] } };
});

scene(
  'a replica on this host with another key',
  [SAME_KEY, 'another name', PORTS],
  async (world) => {
    await startHolders(world, [1]);
    const member = await startService(world, 1, OTHER_KEY);
    return {
      member,
      steps: {
        [SAME_KEY]: [() => restart(world, member, {}), 'copy'],
        'another name': [() => restart(world, member, OTHER_KEY, 'blog'), 'empty'],
        [PORTS]: [() => restart(world, member, { ...OTHER_KEY, ...OWN_PORTS }), 'empty'],
      },
    };
  },
);

scene('a paused replica on this host', ['let it run', 'end it', PORTS], async (world) => {
  const [paused] = await startHolders(world, [1]);
  paused.process.pause(100_000);
  const member = await startService(world, 1);
  return {
    member,
    steps: {
      'let it run': [() => undefined, 'copy'],
      'end it': [() => paused.process.crash(), 'empty'],
      [PORTS]: [() => restart(world, member, OWN_PORTS), 'empty'],
    },
  };
});

scene('a paused replica beside a seed', ['let that process run', 'end it'], async (world) => {
  const options = { seeds: [1, 2].map(hostOf) };
  const [paused] = await startHolders(world, [1], options);
  paused.process.pause(110_000);
  await startService(world, 1, options);
  const member = await startService(world, 2, options);
  return {
    member,
    steps: {
      'let that process run': [() => undefined, 'copy'],
      'end it': [() => paused.process.crash(), 'empty'],
    },
  };
});

scene('a seed that advertises a wrong address', ['NETWORKDB_ADVERTISE'], async (world) => {
  const options = { seeds: [1, 2].map(hostOf), tables: { file: 'tables' } };
  const [holder] = await startHolders(world, [1], {
    tables: options.tables,
    advertiseAddress: hostOf(2),
  });
  const member = await startService(world, 2, { seeds: options.seeds });
  const correct = (): Promise<undefined> => restart(world, holder, options).then(() => undefined);
  return { member, steps: { NETWORKDB_ADVERTISE: [correct, 'copy'] } };
});

scene('an existing network without a copy', ['start one member without'], async (world) => {
  const options = { seeds: [1, 2].map(hostOf) };
  const member = await startService(world, 2, { ...options, existingNetworks: ['prod'] });
  const start = (): Promise<undefined> => startService(world, 1, options).then(() => undefined);
  return { member, steps: { 'start one member without': [start, 'empty'] } };
});

scene('an old file beside a machine that is down', ['start a member there'], async (world) => {
  const options = { seeds: [1, 2].map(hostOf), tables: { file: 'tables' } };
  const [first, last] = (await startHolders(world, [1, 2], options)) as [Replica, Replica];
  await first.db.stop();
  await world.sleep(5_000);
  await last.db.stop();
  const member = await restart(world, first, options);
  const start = async (): Promise<undefined> => {
    await restart(world, last, options);
    await member.network.ready({ timeoutMs: 20_000 });
  };
  return { member, steps: { 'start a member there': [start, 'copy'] } };
});

scene("another project on a seed's port", ['leave the port out'], async (world) => {
  const [old] = await startHolders(world, [1]);
  await startHolders(world, [1]);
  await old.db.stop();
  await startService(world, 1, { ...OTHER_KEY, bindPort: 7946 }, { service: 'blog' });
  const member = await startService(world, 2, { seeds: [`${hostOf(1)}:7946`] });
  const withoutPort = (): Promise<Replica> => restart(world, member, { seeds: [hostOf(1)] });
  return { member, steps: { 'leave the port out': [withoutPort, 'copy'] } };
});
