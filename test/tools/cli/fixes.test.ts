// Each fix of `networkdb doctor`, followed until the command finds nothing wrong.
import assert from 'node:assert/strict';
import { mock } from 'node:test';

import { cronCoordinator } from '../../../src/add-ons/cron/index.ts';
import { registry } from '../../../src/add-ons/registry/index.ts';
import { every } from '../../../src/coordination/discovery/index.ts';
import type { Network, NetworkDBOptions } from '../../../src/index.ts';
import { json, utf8 } from '../../../src/index.ts';
import { TablesFile } from '../../../src/networkdb/tables/file/tables-file.ts';
import { createMemoryRuntime, MemoryFiles } from '../../../src/simulator/index.ts';
import { Fabric } from '../../../src/simulator/network/fabric.ts';
import { Callers } from '../../support/callers.ts';
import type { CommandOptions } from '../../support/command.ts';
import { runCommand, settleFully } from '../../support/command.ts';
import { FaultyDisk, TABLES } from '../../support/faulty-disk.ts';
import { KEY, Shop } from '../../support/shop.ts';
import { slowAfterFirst } from '../../support/slow.ts';
import { SmallVolume } from '../../support/small-volume.ts';

const declare = slowAfterFirst();
const [D1, D2, D3, D4] = ['10.1.0.1', '10.1.0.2', '10.1.0.3', '10.1.0.4'];
const OPERATOR = '10.9.9.1';
const NEW = '09'.repeat(32);
const LASTING = { lifetime: 'network' } as const;
/** The longest that a warning counts as a problem, and one more look. */
const PATIENCE_MS = 660_000;

/** Gets what the groups of the fix's pattern have matched. */
type Cure = (shop: Shop, ...named: string[]) => unknown;

interface Trouble {
  /** For each of the three members. */
  readonly options?: NetworkDBOptions;
  /** The command's seeds. By default the first member. */
  readonly seeds?: string;
  /** The command's key. By default that of the start. */
  readonly key?: string;
  readonly cause: (shop: Shop) => unknown;
  /** The time from the cause to the command. */
  readonly afterMs?: number;
}

/** Declares a test for each cure. It needs a problem with these words, and a fix with those of the cure. */
function follow(
  problem: RegExp,
  { options = {}, seeds = D1, key = KEY, cause, afterMs = 2_000 }: Trouble,
  ...cures: (readonly [fix: RegExp, cure: Cure])[]
): void {
  for (const [fix, cure] of cures)
    declare(`"${problem.source}" ends with "${fix.source}"`, async (t) => {
      t.after(() => mock.reset());
      const shop = await Shop.of(3, options);
      const doctor = async (): Promise<string> =>
        (await withKey(shop, key, ['doctor', '--seed', seeds], { host: OPERATOR })).output;
      await cause(shop);
      await shop.sleep(afterMs);
      const before = await doctor();
      const words = new RegExp(`${problem.source}.*\\n  fix: .*${fix.source}`).exec(before);
      assert.ok(words !== null, before);
      await cure(shop, ...words.slice(1));
      let [after, waitedMs] = [before, 0];
      for (let ms = 5_000; !after.includes('nothing is wrong'); ms = Math.min(3 * ms, 120_000)) {
        assert.ok(waitedMs < PATIENCE_MS, after);
        await shop.sleep(ms);
        [after, waitedMs] = [await doctor(), waitedMs + ms];
      }
      await shop.close();
    });
}

function withKey(shop: Shop, piped: string, args: readonly string[], options: CommandOptions) {
  return runCommand(shop, [...args, '--key-file', '-'], { ...options, piped });
}

function networkOf(shop: Shop, number: number): Network {
  return shop.node(number).db.network('shop')!;
}

async function stop(shop: Shop, number: number): Promise<void> {
  await settleFully(shop, shop.node(number).db.stop());
  await shop.kill(number);
}

async function restart(shop: Shop, number: number, options: NetworkDBOptions = {}): Promise<void> {
  await stop(shop, number);
  await shop.add(options, shop.node(number).host);
}

function restartAll(options: NetworkDBOptions): Cure {
  return async (shop) => {
    for (const number of [1, 2, 3]) await restart(shop, number, options);
  };
}

async function succeed(shop: Shop, ...args: string[]): Promise<string> {
  const { exitCode, output, told } = await shop.run(args);
  assert.equal(exitCode, 0, told.join());
  return output;
}

/** Calls a function again and again while the first member runs. */
function repeat(shop: Shop, ms: number, step: () => unknown): void {
  shop.clock.schedule(ms, () => {
    if (!shop.node(1).db.node.isOpen) return;
    (async () => step())().catch(() => undefined);
    repeat(shop, ms, step);
  });
}

/** Cuts the third member off from these hosts. */
function isolate(shop: Shop, ...hosts: string[]): void {
  for (const host of hosts) shop.network.cut(D3, host);
}

const openAll: Cure = ({ network }) => {
  network.dropDial = network.dropPacket = null;
  for (const one of [D1, OPERATOR]) for (const other of [D2, D3]) network.mend(one, other);
  network.mend(D2, D3);
};
const forgetThird: Cure = async (shop) => {
  await shop.kill(3);
  await succeed(shop, 'forget', 'd3');
};
const startThird: Cure = (shop) => shop.add({ nodeName: 'd3' }, D3);

// Paths

for (const [problem, way, fix] of [
  [/TCP works but UDP is blocked/, 'packets', /allow inbound UDP on the same port/],
  [/UDP works but TCP is blocked/, 'streams', /allow inbound TCP on the same port/],
  [/UDP and TCP are blocked/, undefined, /allow inbound UDP and TCP on the port of each/],
] as const)
  follow(problem, { cause: ({ network }) => network.cut(D2, D3, 'both', way) }, [fix, openAll]);

follow(
  /TCP connections work in only one direction/,
  { cause: ({ network }) => (network.dropDial = (from, to) => from === D2 && to.host === D3) },
  [/allow inbound TCP on the port of both members/, openAll],
);

follow(
  /large packets are lost/,
  { cause: ({ network }) => (network.dropPacket = (_from, _to, bytes) => bytes.length > 1_300) },
  [/raise the MTU of the path/, openAll],
);

follow(
  /d3 at \S+ could not be queried/,
  {
    // The simulator has no MTU for streams, so hold up each segment that a tunnel would drop.
    cause: () => {
      const { streamDelay } = Fabric.prototype;
      mock.method(
        Fabric.prototype,
        'streamDelay',
        function (this: Fabric, from: string, to: string, bytes: number) {
          return from === D3 && bytes > 1_200 ? 60_000 : streamDelay.call(this, from, to, bytes);
        },
      );
    },
  },
  [/if the path has a tunnel or VPN, raise the MTU of the path/, () => mock.reset()],
);

// Splits

const SPLIT: Trouble = {
  cause: async (shop) => {
    shop.split(2);
    shop.flags(3).set('beta', 'older');
    await shop.sleep(1_000);
    shop.flags(1).set('beta', 'latest');
  },
  afterMs: 30_000,
};

follow(/the cluster is split: .*UDP and TCP are blocked/, SPLIT, [/allow inbound UDP/, openAll]);

follow(/shop\/flags: 1 key differs/, SPLIT, [
  /end the split; the latest write of each key then wins/,
  async (shop) => {
    openAll(shop);
    await shop.sleep(60_000);
    for (const number of [1, 2, 3]) assert.equal(shop.flags(number).get('beta'), 'latest');
  },
]);

follow(
  /they reach each other again/,
  {
    cause: async (shop) => {
      shop.split(2);
      await shop.sleep(1_200_000);
      openAll(shop);
    },
    afterMs: 0,
  },
  [/wait a few minutes/, (shop) => shop.sleep(180_000)],
);

follow(
  /they do not know each other/,
  {
    seeds: `${D1},${D4}`,
    cause: async (shop) => {
      const { db } = await shop.spawnDb({ encryption: { keys: [KEY] } });
      await shop.settle(db.joinNetwork('shop'));
    },
  },
  [/give all members a common seed/, (shop) => restart(shop, 4)],
);

follow(
  /the second group went silent together/,
  {
    cause: (shop) => {
      for (const host of [D2, D3]) for (const far of [D1, OPERATOR]) shop.network.cut(host, far);
    },
    afterMs: 30_000,
  },
  [/check the network/, openAll],
  [
    /if they are gone for good, use networkdb forget/,
    async (shop) => {
      await shop.kill(2);
      await forgetThird(shop);
      await succeed(shop, 'forget', 'd2');
    },
  ],
);

// Members that fail or do not answer

follow(
  /d3 at \S+ is dead.*nobody listens there/,
  { cause: (shop) => shop.kill(3), afterMs: 30_000 },
  [/start it again/, startThird],
  [/if it is gone for good, use networkdb forget/, forgetThird],
);

follow(
  /d3 at \S+ is dead.*its machine is down or cut off/,
  { cause: (shop) => shop.node(3).runtime.pause(90_000), afterMs: 30_000 },
  [/resume a stopped process/, (shop) => shop.sleep(60_000)],
);

follow(/d3 at \S+ has stopped/, { cause: (shop) => shop.kill(3), afterMs: 0 }, [
  /start it again, if it should run/,
  startThird,
]);

follow(
  /d4 at 10.1.0.200.*nobody listens there/,
  {
    cause: async (shop) => {
      const options = { encryption: { keys: [KEY] }, advertiseAddress: '10.1.0.200' };
      await shop.settle((await shop.spawnDb(options)).db.join([D1]));
    },
    afterMs: 20_000,
  },
  [/set its NETWORKDB_ADVERTISE/, (shop) => restart(shop, 4, { advertiseAddress: D4 })],
);

follow(
  /d3 at \S+ does not answer: its process is stopped/,
  { cause: (shop) => shop.node(3).runtime.pause(20_000), afterMs: 0 },
  [/resume it/, (shop) => shop.sleep(20_000)],
);

follow(
  /d3 at \S+ does not answer this machine, but runs/,
  { cause: (shop) => isolate(shop, OPERATOR) },
  [/allow inbound UDP and TCP on that port from this machine/, openAll],
);

follow(
  /d3 at \S+ (?:does not answer this machine|could not be queried)/,
  { cause: ({ network }) => network.cut(D3, OPERATOR, 'both', 'streams') },
  [/allow inbound .*TCP on that port from this machine/, openAll],
);

follow(
  /the event loop of d2 stalls/,
  { cause: (shop) => shop.node(2).runtime.pause(2_500), afterMs: 5_000 },
  [/move it into a worker thread/, (shop) => shop.sleep(60_000)],
);

declare('a member that leaves before it ends is not listed as failed and replaced', async () => {
  const doctorAfter = async (end: (shop: Shop) => Promise<void>): Promise<string> => {
    const shop = await Shop.of(3);
    await end(shop);
    await shop.add();
    await shop.sleep(30_000);
    const output = await succeed(shop, 'doctor', '--json');
    await shop.close();
    return output;
  };
  assert.match(await doctorAfter((shop) => shop.kill(3)), /call leave\(\) before a process ends/);
  const leave = async (shop: Shop): Promise<void> => {
    await settleFully(shop, shop.node(3).db.leave());
    await shop.kill(3);
  };
  assert.doesNotMatch(await doctorAfter(leave), /failed and replaced/);
});

// Keys and options

const addEverywhere: Cure = (shop) => shop.dbs.forEach(({ db }) => db.keyring.add(NEW));

follow(/different keys on d3/, { cause: (shop) => shop.node(3).db.keyring.add(NEW) }, [
  /finish this step of the key change/,
  addEverywhere,
]);

follow(
  /a key that only one side has/,
  {
    cause: (shop) => {
      shop.node(3).db.keyring.add(NEW);
      shop.node(3).db.keyring.use(NEW);
    },
    afterMs: 70_000,
  },
  [
    /add the new key on all your members/,
    (shop) => {
      addEverywhere(shop);
      for (const { db } of shop.dbs) db.keyring.use(NEW);
    },
  ],
  [
    /put a key that all have first again/,
    (shop) => {
      shop.node(3).db.keyring.use(KEY);
      shop.node(3).db.keyring.remove(NEW);
    },
  ],
);

const STRANGER: Trouble = {
  seeds: `${D1},${D4}`,
  cause: async (shop) => {
    const { db } = await shop.spawnDb({ encryption: { keys: [NEW] } });
    await assert.rejects(shop.settle(db.join([D1])));
  },
  afterMs: 20_000,
};

follow(
  /the seed \S+ has another key or label/,
  STRANGER,
  [/restart it with your current configuration/, (shop) => restart(shop, 4)],
  [/stop it/, (shop) => stop(shop, 4)],
);

follow(
  /d4 is refused by its seeds/,
  { ...STRANGER, key: `${KEY},${NEW}` },
  [/restart it with your current configuration/, (shop) => restart(shop, 4)],
  [/stop it/, (shop) => stop(shop, 4)],
);

function changeKey(shop: Shop, ...numbers: number[]): void {
  const keyrings = numbers.map((number) => shop.node(number).db.keyring);
  for (const keyring of keyrings) keyring.add(NEW);
  for (const keyring of keyrings) keyring.use(NEW);
  for (const keyring of keyrings) keyring.remove(KEY);
}

const AHEAD: Trouble = {
  seeds: [D1, D2, D3].join(),
  key: `${KEY},${NEW}`,
  cause: (shop) => changeKey(shop, 3),
  afterMs: 20_000,
};

follow(/d3 at \S+ answers this machine, but the other members consider it dead/, AHEAD, [
  /check that they have its key/,
  (shop) => changeKey(shop, 1, 2),
]);

follow(
  /d1 at \S+ uses another key than the members that answered/,
  AHEAD,
  [/check whether the others are ahead in a change of key/, (shop) => changeKey(shop, 1, 2)],
  [
    /restart it with your current configuration/,
    async (shop) => {
      for (const number of [1, 2]) await restart(shop, number, { encryption: { keys: [NEW] } });
    },
  ],
);

follow(/WARN_FOREIGN_TRAFFIC.*restart it with your current configuration/, STRANGER, [
  /apply the advice in the message to the sender/,
  (shop) => restart(shop, 4),
]);

follow(
  /WARN_ALONE/,
  {
    seeds: `${D1},${D4}`,
    cause: async (shop) => {
      const { db } = await shop.spawnDb({ encryption: { keys: [KEY] } });
      db.join(every(5_000, () => ['10.1.0.200'])).catch(() => undefined);
    },
    afterMs: 70_000,
  },
  [/correct the seeds of this one/, (shop) => restart(shop, 4)],
);

follow(/a different profile on d4/, { cause: (shop) => shop.add({ profile: 'wan' }) }, [
  /give all members the same profile/,
  (shop) => restart(shop, 4),
]);

follow(
  /the name d3 is used by both/,
  {
    cause: async (shop) => {
      const { db } = await shop.spawnDb({ encryption: { keys: [KEY] }, nodeName: 'd3' });
      await shop.settle(db.join([D1]).catch(() => 0));
    },
  },
  [/give each process a unique nodeName, and restart the newer one/, (shop) => restart(shop, 4)],
);

follow(
  /no member has joined shpo/,
  { cause: (shop) => shop.add({ existingNetworks: ['shpo'] }) },
  [/correct it/, (shop) => restart(shop, 4, { existingNetworks: ['shop'] })],
  [/use (\*) for all networks/, (shop, all) => restart(shop, 4, { existingNetworks: [all] })],
);

// Limits, files and copies

function fill(count: number, bytes: number): Cure {
  return (shop) => {
    for (let at = 0; at < count; at += 1) shop.flags(1).set(`k${at}`, 'x'.repeat(bytes));
  };
}

const deleteEntries: Cure = (shop) => {
  for (const key of [...shop.flags(1).keys()].slice(1)) shop.flags(1).delete(key);
};

/** The command's seeds, if a cure replaces every member. */
const ALL = [D1, D2, D3].join();

follow(
  /of limits.maxEntries/,
  { options: { limits: { maxEntries: 10 } }, seeds: ALL, cause: fill(9, 1) },
  [/raise limits.maxEntries on all members/, restartAll({ limits: { maxEntries: 20 } })],
);

follow(
  /of limits.maxBytes/,
  { options: { limits: { maxBytes: 10_000 } }, seeds: ALL, cause: fill(9, 1_000) },
  [/delete entries/, deleteEntries],
  [/raise limits.maxBytes on all members/, restartAll({ limits: { maxBytes: 20_000 } })],
);

/** Starts a further member with a tables file on this disk. */
async function addSaver(shop: Shop, files: MemoryFiles, file = TABLES): Promise<void> {
  const options = { encryption: { keys: [KEY] }, tables: { file } };
  const { db } = await shop.spawnDb(options, undefined, { files });
  await shop.settle(db.join([D1]));
  await settleFully(shop, db.joinNetwork('shop'));
}

follow(
  /d4 has used \d+ of \d+ of limits.tablesFileBytes/,
  {
    cause: async (shop) => {
      // The real limit is 480 MiB, so report a smaller one wherever there is one.
      const { get } = Object.getOwnPropertyDescriptor(TablesFile.prototype, 'limits')!;
      mock.getter(TablesFile.prototype, 'limits', function (this: TablesFile) {
        const { tablesFileBytes: use } = get!.call(this) as TablesFile['limits'];
        return use === undefined ? {} : { tablesFileBytes: { ...use, allowed: 100_000 } };
      });
      await addSaver(shop, new MemoryFiles());
      fill(9, 10_000)(shop);
    },
  },
  [/delete lasting entries/, deleteEntries],
  [
    /export them, leave out runtime.files, and import them/,
    async (shop) => {
      const input = await succeed(shop, 'export');
      await stop(shop, 4);
      // It takes a file in pieces, as the file system does.
      const volume = new SmallVolume();
      await addSaver(shop, volume);
      assert.equal((await shop.run(['import', 'backup'], { input })).exitCode, 0);
      await shop.sleep(5_000);
      assert.ok(volume.sizeOf(TABLES) > 90_000);
    },
  ],
);

const disk = new FaultyDisk();
follow(
  /d4 has been unable to write/,
  {
    cause: async (shop) => {
      await addSaver(shop, disk);
      disk.fault = 'full';
      shop.flags(4).set('beta', 'on');
    },
    afterMs: 20_000,
  },
  [
    /free space on that disk/,
    async (shop) => {
      disk.fault = null;
      await shop.sleep(60_000);
      assert.match(disk.get(TABLES)!, /beta/);
    },
  ],
);

const shared = new MemoryFiles();
follow(
  /d5 has been unable to write/,
  {
    cause: async (shop) => {
      const other = await shop.spawnDb({ tables: { file: TABLES } }, undefined, { files: shared });
      await settleFully(shop, other.db.joinNetwork('other'));
      await addSaver(shop, shared);
      shop.flags(5).set('beta', 'on');
    },
    afterMs: 70_000,
  },
  [
    /give each process a path of its own/,
    async (shop) => {
      await stop(shop, 5);
      await addSaver(shop, shared, '/data/own');
    },
  ],
);

/** Starts a member on the fourth host, whose process has this much memory. */
async function addWithMemory(shop: Shop, limitBytes: number): Promise<void> {
  const ports = createMemoryRuntime({ network: shop.network, host: D4, seed: limitBytes });
  const memory = { read: () => ({ limitBytes, usedBytes: 0 }) };
  await shop.add({ bindAddress: D4, runtime: { ...ports, memory } }, '10.1.1.1');
}

follow(
  /the tables of d4 take about/,
  {
    cause: async (shop) => {
      await addWithMemory(shop, 4_000_000);
      fill(30, 100_000)(shop);
    },
    afterMs: 20_000,
  },
  [/delete entries/, deleteEntries],
  [
    /give every replica more memory/,
    async (shop) => {
      await stop(shop, 4);
      await addWithMemory(shop, 400_000_000);
    },
  ],
);

function plansOf(network: Network) {
  return network.table('plans', utf8(), LASTING);
}

const joinTenant = (shop: Shop, number: number): Promise<Network> =>
  settleFully(shop, shop.node(number).db.joinNetwork('acme'));

follow(
  /the lasting entries of acme are only on the host of d3/,
  {
    options: { limits: { maxKeptBytes: 0 } },
    cause: async (shop) => plansOf(await joinTenant(shop, 3)).set('plan', 'gold'),
    afterMs: 130_000,
  },
  [/keep the network joined on two machines/, (shop) => joinTenant(shop, 2)],
  [/raise limits.maxKeptBytes on all members/, restartAll({ limits: { maxKeptBytes: 10_000 } })],
  [
    /set tables.copies to 1/,
    async (shop) => {
      const options = { limits: { maxKeptBytes: 0 }, tables: { copies: 1 } } as const;
      await shop.add(options);
      await joinTenant(shop, 4);
      await restartAll(options)(shop);
      await shop.sleep(130_000);
    },
  ],
);

let backup = '';
follow(
  /the lasting entries of acme are out of reach/,
  {
    options: { tables: { copies: 1 } },
    cause: async (shop) => {
      plansOf(await joinTenant(shop, 3)).set('plan', 'gold');
      await shop.sleep(5_000);
      backup = await succeed(shop, 'export', 'acme');
      isolate(shop, D1, D2, OPERATOR);
    },
    afterMs: 30_000,
  },
  [
    /bring one of those members back/,
    async (shop) => {
      openAll(shop);
      assert.equal(plansOf(await joinTenant(shop, 1)).get('plan'), 'gold');
    },
  ],
  [
    /give up their entries with networkdb forget, and import .* your backup/,
    async (shop) => {
      await forgetThird(shop);
      assert.equal((await shop.run(['import', 'backup'], { input: backup })).exitCode, 0);
      assert.equal(plansOf(await joinTenant(shop, 1)).get('plan'), 'gold');
    },
  ],
);

follow(
  /the lasting entries of acme are out of reach/,
  {
    options: { tables: { copies: 1 } },
    cause: async (shop) => {
      plansOf(await joinTenant(shop, 3)).set('plan', 'gold');
      await shop.sleep(5_000);
      isolate(shop, D1, D2);
      await shop.sleep(30_000);
      await settleFully(shop, shop.node(1).db.rotateKey({ revoke: true, key: NEW }));
      openAll(shop);
    },
    key: NEW,
    afterMs: 90_000,
  },
  [
    /with a revoked key, run networkdb export NETWORK with that key and its address as --seed, and stop it.*networkdb forget, and import that export/,
    async (shop) => {
      const { output: input, exitCode, told } = await shop.run(['export', 'acme', '--seed', D3]);
      assert.match(
        told.join('\n'),
        /no member that answers is ready[^]*backup is usable.*exit code 1/,
      );
      assert.equal(exitCode, 1);
      await stop(shop, 3);
      assert.equal((await withKey(shop, NEW, ['forget', 'd3', '--seed', D1], {})).exitCode, 0);
      const imported = await withKey(shop, NEW, ['import', 'backup', '--seed', D1], { input });
      assert.equal(imported.exitCode, 0, imported.told.join());
      assert.equal(plansOf(await joinTenant(shop, 1)).get('plan'), 'gold');
    },
  ],
);

follow(
  /shop\/flags: .* keys differ.*behind: d4/,
  {
    cause: async (shop) => {
      await shop.add({ limits: { maxValueBytes: 100 } });
      fill(3, 200)(shop);
    },
    afterMs: 70_000,
  },
  [/if it stays, look at the limits/, (shop) => restart(shop, 4)],
);

follow(
  /settings of shop: .*/,
  {
    cause: (shop) => {
      const strict = json((value) => (typeof value === 'number' ? value : assert.fail()));
      shop.flags(1).set('vat', 'high');
      const flags = networkOf(shop, 2).table('flags', strict, LASTING);
      repeat(shop, 1_000, () => flags.get('vat'));
    },
  },
  [
    /networkdb set --check/,
    (shop) => succeed(shop, 'set', 'shop', 'flags', 'vat', '19', '--check'),
  ],
  [/or delete it/, (shop) => succeed(shop, 'delete', 'shop', 'flags', 'vat')],
);

// Channels, tasks and services

/** What is wrong with the application's own code, until a cure repairs it. */
let isBroken = false;
const repair: Cure = () => (isBroken = false);

function broken(afterMs: number, cause: Trouble['cause']): Trouble {
  return { afterMs, cause: (shop) => ((isBroken = true), cause(shop)) };
}

follow(
  /d3 reads the channel shop\/orders too slowly/,
  broken(60_000, (shop) => {
    const orders = (number: number) => networkOf(shop, number).channel('orders', utf8());
    void (async () => {
      for await (const { from } of orders(3).watch())
        if (isBroken && from === 'd1')
          await new Promise<void>((resolve) => shop.clock.schedule(2_000, resolve));
    })();
    repeat(shop, 200, () => orders(1).publish('x'.repeat(isBroken ? 50_000 : 1)));
  }),
  [/make the loop that reads the channel faster/, repair],
);

follow(
  /the task shop\/report failed on d1: no printer/,
  broken(25_000, (shop) => {
    const cron = cronCoordinator(networkOf(shop, 1));
    repeat(shop, 10_000, () => cron.run('report', () => assert.ok(!isBroken, 'no printer')));
  }),
  [/see the log of that member/, repair],
);

follow(
  /the task shop\/report missed its latest run/,
  {
    cause: async (shop) => {
      const cron = cronCoordinator(networkOf(shop, 1), { majorityOf: 3 });
      repeat(shop, 10_000, () => cron.run('report', () => undefined));
      for (const number of [2, 3]) await shop.kill(number);
    },
    afterMs: 90_000,
  },
  [
    /bring back enough members for its majorityOf/,
    async (shop) => {
      await shop.add({ nodeName: 'd2' }, D2);
      await startThird(shop);
    },
  ],
);

function ordersOf(shop: Shop, number: number, options = {}) {
  return registry(networkOf(shop, number), 'orders', json(), options);
}

follow(
  /d2 is left out of the service shop\/orders/,
  broken(30_000, (shop) => {
    const check = (): boolean => (isBroken ? assert.fail('no database') : true);
    ordersOf(shop, 2).register({ url: `http://${D2}:3000` }, { check });
  }),
  [/restore what its health check tests/, repair],
);

follow(
  /d2 is left out of the service shop\/orders: write refused/,
  {
    ...broken(30_000, async (shop) => {
      ordersOf(shop, 2).register('x'.repeat(8_000), { check: () => !isBroken });
      fill(2, 9_000)(shop);
      await shop.sleep(1_000);
      repair(shop);
    }),
    options: { limits: { maxBytes: 20_000 } },
  },
  [/make room in its tables/, (shop) => ['k0', 'k1'].forEach((key) => shop.flags(1).delete(key))],
);

follow(
  /shop\/orders has no healthy instance/,
  { cause: (shop) => ordersOf(shop, 3).list() },
  [/start an instance/, (shop) => ordersOf(shop, 2).register({ url: `http://${D2}:3000` })],
  [
    /open it with optional: true/,
    async (shop) => {
      await restart(shop, 3);
      ordersOf(shop, 4, { optional: true }).list();
    },
  ],
);

follow(
  /d2 registered a loopback URL/,
  {
    cause: (shop) => {
      ordersOf(shop, 2).register({ url: 'http://127.0.0.1:3000' });
      ordersOf(shop, 1).list();
    },
  },
  [
    /register the url that listen\(\) of networkdb\/http returns/,
    (shop) => ordersOf(shop, 2).register({ url: `http://${D2}:3000` }),
  ],
);

let callers: Callers;
follow(
  /calls to shop\/api fail.*it depends on shop\/orders/,
  {
    cause: async (shop) => {
      callers = new Callers(shop);
      callers.register(shop.node(2), 'api');
      callers.register(shop.node(3), 'orders');
      for (const member of ['d2', 'd3']) callers.faults.set(member, { failureRate: 1 });
      await shop.sleep(1_000);
      callers.call(shop.node(1), 'api', 5);
      callers.call(shop.node(2), 'orders', 5);
    },
    afterMs: 6_000,
  },
  [
    /begin with shop\/orders; if that is not the cause, read the logs/,
    () => callers.faults.clear(),
  ],
);
