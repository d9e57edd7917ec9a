// The advice about tables, their copies and their limits, followed to its end.
import assert from 'node:assert/strict';

import { encodeNodeEvent, GOSSIP_TYPE, MESSAGE_TYPE, wrapGossip } from '../../src/codec/index.ts';
import type { NetworkDBOptions } from '../../src/index.ts';
import { json, utf8 } from '../../src/index.ts';
import type { World } from '../../src/simulator/index.ts';
import { RawPeer } from '../../testkit/peers/raw-peer.ts';
import type { Member } from '../support/advice.ts';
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
import { cutOff, hostOf, startHolders, startService } from './copies/readiness/replicas.ts';

const scene = scenes();

function fill({ settings }: Member, count: number, value = 'v'): void {
  for (let at = 0; at < count; at += 1) settings.set(`k${at}`, value);
}

// Flushes

// @follows ERR_TIMEOUT
scene(
  'a flush that times out: the write is not undone, and the next confirms it',
  async (world) => {
    const [a, b] = await startPair(world);
    world.cut(a.process, b.process);
    a.settings.set('vat', '19');
    await assert.rejects(a.network.flush({ members: 1, timeoutMs: 500 }), {
      code: 'ERR_TIMEOUT',
      message: /not undone, but not safe yet: flush again/,
    });
    world.heal();
    await a.network.flush({ members: 1 });
    assert.equal(b.settings.get('vat'), '19');
  },
);

// @follows ERR_NETWORK_NOT_JOINED
scene('a write after a leave: it works after joinNetwork()', async (world) => {
  const { db, network, settings } = await start(world);
  network.leave();
  assert.throws(() => settings.set('vat', '19'), {
    code: 'ERR_NETWORK_NOT_JOINED',
    message: /call joinNetwork\(\) first/,
  });
  await db.joinNetwork('shop');
  settings.set('vat', '19');
  assert.equal(settings.get('vat'), '19');
});

scene('a leave during a flush: awaited first, the flush brings the write over', async (world) => {
  const [a, b] = await startPair(world);
  a.settings.set('vat', '19');
  const cutShort = a.network.flush();
  a.network.leave();
  await assert.rejects(cutShort, /may be lost: await the flush before you leave/);
  const network = await a.db.joinNetwork('shop');
  a.settings.set('vat', '20');
  await network.flush();
  network.leave();
  assert.equal(b.settings.get('vat'), '20');
});

// @follows WARN_MEMBER_BEHIND
scene('a member that is behind: with a higher rate, it keeps up', async (world) => {
  const rate = (maxBytesPerSecond: number): NetworkDBOptions => ({ gossip: { maxBytesPerSecond } });
  const seed = await start(world);
  const slow = await start(world, rate(50_000), { seed });
  fill(slow, 60, 'x'.repeat(10_000));
  await warned(world, slow, /^WARN_MEMBER_BEHIND.*or raise gossip.maxBytesPerSecond if it is set/);
  const quick = await restart(world, slow, rate(5_000_000), { seed });
  fill(quick, 60, 'y'.repeat(10_000));
  await world.until(() => seed.settings.get('k59')?.[0] === 'y', { withinMs: 1_000 });
  await neverWarns(world, quick, /^WARN_MEMBER_BEHIND/);
});

// Backups

scene('an import that runs out of room: with room, a second one finishes it', async (world) => {
  const source = await start(world);
  fill(source, 10, 'x'.repeat(1_000));
  const backup = (await Array.fromAsync(source.db.export())).join('');
  const { db, settings } = await start(world, { limits: { maxBytes: 20_000 } });
  settings.set('logo', 'x'.repeat(14_000));
  await assert.rejects(db.import(backup), /only in part, so run the import again: .*delete/);
  assert.ok(settings.size > 1 && settings.size < 11);
  settings.delete('logo');
  await db.import(backup);
  assert.deepEqual([...settings], [...source.settings]);
});

// Copies

// @follows WARN_SYNC_INCOMPLETE
scene('a join without the tables: they arrive once TCP is open', async (world) => {
  const holder = await start(world);
  const orders = (await holder.db.joinNetwork('orders')).table('open', utf8());
  orders.set('first', 'x'.repeat(5_000));
  const joiner = await start(world, {}, { seed: holder });
  await world.sleep(120_000);
  world.cut(holder.process, joiner.process, 'both', 'streams');
  const network = await joiner.db.joinNetwork('orders', { waitForSync: false });
  await warned(world, joiner, /^WARN_SYNC_INCOMPLETE.*lacks their entries until.*TCP is open/);
  const copy = network.table('open', utf8());
  assert.equal(copy.size, 0);
  world.heal();
  await world.until(() => copy.has('first'));
  await staysQuiet(world, joiner, /^WARN_SYNC_INCOMPLETE/);
});

// @follows WARN_READY_ALONE
scene('ready alone: once it has met the older member, that one may stop', async (world) => {
  const [older] = await startHolders(world, [1]);
  cutOff(world, 1);
  const member = await startService(world, 2, { seeds: [hostOf(1)], silentSeeds: 'ignore' });
  await warned(world, member, /^WARN_READY_ALONE.*do not stop them before .* may be empty or old/);
  assert.equal(member.settings.size, 0);
  world.network.dropDial = world.network.dropPacket = null;
  await world.until(() => member.db.members().length === 2, { withinMs: 120_000 });
  await older.db.stop();
  assert.equal(member.settings.get('vat'), '19');
});

/** Starts a member with a network of its own, beside one with these options. */
async function startTenant(world: World, options: NetworkDBOptions): Promise<[Member, Member]> {
  const pair = await startPair(world, options);
  const tenant = await pair[0].db.joinNetwork('tenant');
  tenant.table('plans', utf8(), { lifetime: 'network' }).set('plan', 'gold');
  return pair;
}

const NO_ROOM: NetworkDBOptions = { limits: { maxKeptBytes: 0 } };

scene('no room for a copy: with a higher limit, the entries outlast a crash', async (world) => {
  const [holder, full] = await startTenant(world, NO_ROOM);
  const words = /^WARN_ONE_COPY.*no room for its (\d+) bytes.*raise limits.maxKeptBytes/;
  const [bytes] = await warned(world, holder, words, 180_000);
  const limits = { maxKeptBytes: Number(bytes) };
  const keeper = await restart(world, full, { limits }, { seed: holder });
  await world.sleep(70_000);
  await staysQuiet(world, holder, /^WARN_ONE_COPY/);
  holder.process.crash();
  const tenant = await keeper.db.joinNetwork('tenant');
  assert.equal(tenant.table('plans', utf8(), { lifetime: 'network' }).get('plan'), 'gold');
});

scene('no room for a copy: tables.copies ends the warning', async (world) => {
  const [holder] = await startTenant(world, NO_ROOM);
  const words = /^WARN_ONE_COPY.*set tables.copies to (1)/;
  const copies = Number(await warned(world, holder, words, 180_000)) as 1;
  const [content] = await startTenant(world, { ...NO_ROOM, tables: { copies } });
  await world.sleep(60_000);
  await neverWarns(world, content, /^WARN_ONE_COPY/);
});

scene('a flush to one host: with the named number of members, it fails', async (world) => {
  const [holder] = await startTenant(world, NO_ROOM);
  const tenant = holder.db.network('tenant')!;
  await tenant.flush();
  const [members] = await warned(world, holder, /^WARN_ONE_COPY.*members: (\d+) to fail instead/);
  await assert.rejects(tenant.flush({ members: Number(members) }), { code: 'ERR_TIMEOUT' });
});

scene('more members than majorityOf: with their number, half is no majority', async (world) => {
  const [a, b] = await startPair(world);
  const others = [await start(world, {}, { seed: a }), await start(world, {}, { seed: a })];
  const flush = (majorityOf: number): Promise<unknown> => {
    a.settings.set('vat', `${world.now}`);
    return a.network.flush({ members: 'majority', majorityOf });
  };
  await flush(3);
  const [count] = await warned(world, a, /has (\d+) members.*raise it to the highest/, 1_200_000);
  world.partition([[a, b], others].map((side) => side.map(({ process }) => process)));
  await flush(3);
  await assert.rejects(flush(Number(count)), { code: 'ERR_TIMEOUT' });
});

// Writes

// @follows WARN_BLIND_OVERWRITE
scene('a default that was written at a start: read with ??, the value stays', async (world) => {
  const seed = await start(world);
  seed.settings.set('vat', '7');
  await world.sleep(1_000);
  const writer = await start(world);
  writer.settings.set('vat', '19');
  await writer.db.join([seed.process.host]);
  await warned(world, seed, /^WARN_BLIND_OVERWRITE.*check the value, .* get\(key\) \?\? default/);
  assert.equal(seed.settings.get('vat'), '19');
  seed.settings.set('vat', '7');
  const reader = await restart(world, writer);
  const vat = (): string => reader.settings.get('vat') ?? '19';
  assert.equal(vat(), '19');
  await reader.db.join([seed.process.host]);
  await staysQuiet(world, seed, /^WARN_BLIND_OVERWRITE/);
  assert.deepEqual([vat(), seed.settings.get('vat')], ['7', '7']);
});

// @follows WARN_ENTRY_RETURNED
scene('an entry that may have returned: a second delete removes it everywhere', async (world) => {
  const [a, b] = await startPair(world, { limits: { maxTombstones: 2 } });
  await assertShared(world, a, b);
  world.cut(a.process, b.process);
  await world.sleep(30_000);
  b.settings.set('token', 'stale');
  await world.sleep(1_000);
  for (const key of ['token', 'x', 'y', 'z']) {
    a.settings.set(key, 'v');
    a.settings.delete(key);
    await world.sleep(1_000);
  }
  world.heal();
  const words = /^WARN_ENTRY_RETURNED: shop\/settings\/(\w+) .*is kept, so delete it again/;
  const [key] = await warned(world, a, words);
  assert.equal(a.settings.get(key!), 'stale');
  a.settings.delete(key!);
  await staysQuiet(world, a, /^WARN_ENTRY_RETURNED/);
  assert.deepEqual([a.settings.has('token'), b.settings.has('token')], [false, false]);
});

// @follows WARN_HOSTILE_TIME
scene('a forged time: no wrong date causes it, and a new key ends it', async (world) => {
  const keys = [new Uint8Array(32).fill(1)];
  const seed = await start(world, { encryption: { keys } });
  for (const years of [20, 40]) {
    const dateOffsetMs = years * 365 * 86_400_000;
    await assertShared(
      world,
      seed,
      await start(world, { encryption: { keys } }, { seed, dateOffsetMs }),
    );
  }
  await neverWarns(world, seed, /^WARN_HOSTILE_TIME/);
  const cluster = { network: world.network, settle: <T>(work: Promise<T>) => work };
  const forger = await RawPeer.start(cluster, { host: '10.9.0.1', keys });
  const event = encodeNodeEvent({ kind: 'leave', time: 2 ** 50, node: seed.db.name });
  const forge = (): void =>
    forger.sendMessage(
      seed.process,
      Uint8Array.of(MESSAGE_TYPE.user, ...wrapGossip(GOSSIP_TYPE.nodeEvent, event)),
    );
  forge();
  await warned(world, seed, /^WARN_HOSTILE_TIME.*The tables are unchanged: replace the key/);
  assert.equal(seed.settings.size, 2);
  await seed.db.rotateKey({ revoke: true, key: new Uint8Array(32).fill(2) });
  seed.warnings.length = 0;
  forge();
  await neverWarns(world, seed, /^WARN_HOSTILE_TIME/);
});

// @follows WARN_TABLE_LIFETIME
scene('a table of two kinds: opened the same way, it shows the entries', async (world) => {
  const [seed, other] = await startPair(world);
  const LASTING = { lifetime: 'network' } as const;
  const owned = other.network.table('flags', utf8());
  seed.network.table('flags', utf8(), LASTING).set('beta', 'on');
  await warned(world, other, /^WARN_TABLE_LIFETIME.*cannot see the entries.*the same way everywh/);
  assert.equal(owned.size, 0);
  const next = await restart(world, other, {}, { seed });
  assert.equal(next.network.table('flags', utf8(), LASTING).get('beta'), 'on');
  await neverWarns(world, next, /^WARN_TABLE_LIFETIME/);
});

// @follows ERR_TABLE_LIFETIME
scene('a table that is opened as another kind: the named option opens it', async (world) => {
  const [a, b] = await startPair(world);
  a.network.table('flags', utf8(), { lifetime: 'network' }).set('beta', 'on');
  await a.network.flush();
  assert.throws(() => b.network.table('flags', utf8()), {
    code: 'ERR_TABLE_LIFETIME',
    message: /open it with .*lifetime: 'network'.*also if you only read it/,
  });
  assert.equal(b.network.table('flags', utf8(), { lifetime: 'network' }).get('beta'), 'on');
});

// @follows WARN_USAGE
scene('a value that the codec cannot read: one that accepts it shows it', async (world) => {
  const [a, b] = await startPair(world);
  a.network.table('prices', json()).set('tea', '3');
  await a.network.flush();
  const strict = json((value) => (typeof value === 'number' ? value : assert.fail()));
  assert.equal(b.network.table('prices', strict).get('tea'), undefined);
  await warned(world, b, /^WARN_USAGE.*reads as absent.*let the codec accept what is stored/);
  assert.equal(b.network.table('prices', json(Number)).get('tea'), 3);
});

// @follows ERR_WATCH_OVERFLOW
scene('a slow watch: a larger buffer or a resync keeps it going', async (world) => {
  const member = await start(world);
  const flood = async (options: object, value: string): Promise<{ done?: boolean }> => {
    const watch = member.settings.watch({ local: true, buffer: 2, ...options });
    fill(member, 10, value);
    for (let left = 2; left > 0; left -= 1) await watch.next();
    return watch.next();
  };
  await assert.rejects(flood({}, 'a'), {
    code: 'ERR_WATCH_OVERFLOW',
    message: /the table still has: raise buffer, or pass overflow: 'resync'/,
  });
  assert.equal(member.settings.size, 10);
  assert.equal((await flood({ buffer: 100 }, 'b')).done, false);
  assert.equal((await flood({ overflow: 'resync' }, 'c')).done, false);
});

scene('a schema that returns nothing: one that returns the value reads it', async (world) => {
  const member = await start(world);
  const silent = json(() => undefined as unknown);
  member.network.table('prices', silent).set('tea', 3);
  await warned(world, member, /^WARN_USAGE.*reads as undefined.*let it return the value/);
  const returning = json((value) => value);
  assert.equal(member.network.table('prices', returning).get('tea'), 3);
});

scene('an index for each request: closing each ends the warning', async (world) => {
  const member = await start(world);
  const open = () => member.settings.index((value) => value);
  const leaked = Array.from({ length: 200 }, open);
  await warned(world, member, /^WARN_USAGE.*more and more open indexes.*or close\(\) each index/);
  for (const index of leaked) index.close();
  await staysQuiet(world, member, /^WARN_USAGE/);
  for (let left = 200; left > 0; left -= 1) open().close();
  await neverWarns(world, member, /^WARN_USAGE/);
});

scene('entries that expire on arrival: with the right date, they are read', async (world) => {
  const seed = await start(world);
  const ahead = await start(world, {}, { seed, dateOffsetMs: 3_600_000 });
  const codesOf = ({ network }: Member) => network.table('codes', utf8(), { ttlMs: 60_000 });
  codesOf(seed).set('first', '1');
  await seed.network.flush({ timeoutMs: 5_000 }).catch(() => undefined);
  await warned(world, seed, /^WARN_CLOCK_BEHIND.*as expired.*synchronise the clocks/);
  assert.equal(codesOf(ahead).size, 0);
  const right = await restart(world, ahead, {}, { seed });
  codesOf(seed).set('second', '2');
  await seed.network.flush();
  assert.equal(codesOf(right).get('second'), '2');
});

// Limits

for (const [name, low, high] of [
  ['maxEntries', 5, 100],
  ['maxValueBytes', 100, 1_000],
] as const)
  scene(`${name} is reached: with a higher limit, the member gets all`, async (world) => {
    const seed = await start(world);
    const small = await start(world, { limits: { [name]: low } }, { seed });
    fill(seed, 20, 'x'.repeat(200));
    await warned(
      world,
      small,
      new RegExp(`^WARN_LIMIT: limits.${name}: .*raise it on all members`),
    );
    assert.ok(small.settings.size < 20);
    const large = await restart(world, small, { limits: { [name]: high } }, { seed });
    assert.equal(large.settings.size, 20);
    await neverWarns(world, large, /^WARN_LIMIT/);
  });

for (const [name, limit] of [
  ['maxTombstones', 5],
  ['maxBytes', 1_000],
] as const)
  scene(`deletes beyond ${name}: with a higher limit, none is forgotten`, async (world) => {
    const churn = ({ settings }: Member): void => {
      for (let at = 0; at < 20; at += 1) {
        settings.set(`${at}`.padEnd(200), 'v');
        settings.delete(`${at}`.padEnd(200));
      }
    };
    const small = await start(world, { limits: { [name]: limit } });
    churn(small);
    await warned(world, small, new RegExp(`^WARN_LIMIT: limits.${name}: .*forgotten early.*raise`));
    const large = await restart(world, small, { limits: { [name]: 100 * limit } });
    churn(large);
    await neverWarns(world, large, /^WARN_LIMIT/);
  });

// @follows ERR_TABLES_FULL
scene('too many bytes: after a delete, a write passes', async (world) => {
  const member = await start(world, { limits: { maxBytes: 10_000 } });
  const write = (key: string): void => member.settings.set(key, 'x'.repeat(6_000));
  write('a');
  assert.throws(() => write('b'), { code: 'ERR_TABLES_FULL', message: /delete entries, or raise/ });
  await warned(world, member, /local writes fail.*delete some/);
  member.settings.delete('a');
  write('b');
  assert.deepEqual([...member.settings.keys()], ['b']);
});

scene('entries of a left network fill the tables: forgetting it makes room', async (world) => {
  const member = await start(world, { limits: { maxBytes: 10_000 }, tables: { file: '/tables' } });
  const old = await member.db.joinNetwork('old');
  old.table('settings', utf8(), { lifetime: 'network' }).set('a', 'x'.repeat(6_000));
  old.leave();
  await world.sleep(5_000);
  const write = (): void => member.settings.set('b', 'x'.repeat(6_000));
  assert.throws(write, /those of left networks count too/);
  const words = /not on \((\w+)\): .*join each, and call network.leave\(\{ forget: true \}\)/;
  const [name] = await warned(world, member, words);
  (await member.db.joinNetwork(name!)).leave({ forget: true });
  await world.sleep(5_000);
  write();
  assert.equal(member.settings.size, 1);
});

scene('entries of a failed member fill the tables: forgetting it makes room', async (world) => {
  const [a, b] = await startPair(world, { limits: { maxBytes: 10_000 } });
  b.network.table('owned', utf8()).set('a', 'x'.repeat(6_000));
  await b.network.flush();
  b.process.crash();
  await world.sleep(30_000);
  const write = (): void => a.settings.set('b', 'x'.repeat(6_000));
  assert.throws(write, /those of failed members until networkdb forget removes them/);
  await a.db.forget(b.db.name);
  await world.sleep(1_000);
  write();
  assert.equal(a.settings.size, 1);
});

scene('too many networks: after a leave, a join passes', async (world) => {
  const { db, network } = await start(world, { limits: { maxNetworksPerNode: 1 } });
  await assert.rejects(db.joinNetwork('other'), /maxNetworksPerNode: leave one, or raise/);
  network.leave();
  await db.joinNetwork('other');
  assert.deepEqual(db.networks(), ['other']);
});

// @follows ERR_VALUE_TOO_LARGE
scene(
  'a value that is too large: with a higher limit on all members, it arrives',
  async (world) => {
    const [a, b] = await startPair(world, { limits: { maxValueBytes: 1_000 } });
    const value = 'x'.repeat(2_000);
    assert.throws(() => a.settings.set('logo', value), {
      code: 'ERR_VALUE_TOO_LARGE',
      message: /raise limits.maxValueBytes on all members/,
    });
    const options = { limits: { maxValueBytes: 3_000 } };
    const seed = await restart(world, a, options, { seed: b });
    const { settings } = await restart(world, b, options, { seed });
    seed.settings.set('logo', value);
    await world.until(() => settings.get('logo') === value);
  },
);

scene('a batch that is too large: it writes nothing, and its halves pass', async (world) => {
  const { network, settings } = await start(world, { limits: { maxValueBytes: 1_000 } });
  const write = (...keys: string[]): void =>
    network.batch(() => {
      for (const key of keys) settings.set(key, 'x'.repeat(600));
    });
  assert.throws(() => write('a', 'b'), /the batch is too large.*split it/);
  assert.equal(settings.size, 0);
  for (const key of ['a', 'b']) write(key);
  assert.equal(settings.size, 2);
});

scene('little memory: deleting large entries ends the warning', async (world) => {
  const memory = { read: () => ({ limitBytes: 4_000_000, usedBytes: 0 }) };
  const member = await start(world, {}, { ports: () => ({ memory }) });
  fill(member, 30, 'x'.repeat(100_000));
  await warned(world, member, /^WARN_LIMIT.*runs out of memory.*delete large entries/);
  for (const key of [...member.settings.keys()]) member.settings.delete(key);
  member.settings.set('vat', '19');
  await staysQuiet(world, member, /^WARN_LIMIT/);
});

// Stops

// @follows WARN_LISTENER
scene('a stop whose callback hangs: with a timeout, the node hands over', async (world) => {
  const seed = await start(world);
  const stuck = await start(world, {}, { seed });
  void stuck.db.stop(() => new Promise(() => undefined)).catch(() => undefined);
  await warned(world, stuck, /^WARN_LISTENER.*does not leave before it has.*give that work a time/);
  assert.equal(seed.db.members().length, 2);
  await stuck.db.close();
  const next = await start(world, {}, { seed });
  await next.db.stop(async () => {
    await Promise.race([new Promise(() => undefined), world.sleep(2_000)]);
    next.settings.set('vat', '19');
  });
  assert.equal(seed.settings.get('vat'), '19');
  await neverWarns(world, next, /^WARN_LISTENER/);
});

scene('long work in beforeStop: in the callback of stop(), its writes arrive', async (world) => {
  const seed = await start(world);
  const workOf = (member: Member) => async (): Promise<void> => {
    await world.sleep(8_000);
    if (member.db.node.isOpen) member.settings.set('vat', '19');
  };
  const hasty = await start(world, {}, { seed });
  hasty.db.node.beforeStop(workOf(hasty));
  await hasty.db.stop();
  await warned(world, hasty, /^WARN_LISTENER.*without it: await long work in the callback of stop/);
  await world.sleep(10_000);
  assert.equal(seed.settings.size, 0);
  const patient = await start(world, {}, { seed });
  await patient.db.stop(workOf(patient));
  assert.equal(seed.settings.get('vat'), '19');
});

for (const hasFile of [true, false])
  scene(
    `a stop that times out ${hasFile ? 'with' : 'without'} a file: its advice brings the write`,
    async (world) => {
      const options = hasFile ? { tables: { file: '/tables' } } : {};
      const seed = await start(world);
      const { db, process, settings } = await start(world, options, { seed });
      world.cut(process, seed.process);
      settings.set('vat', '19');
      await assert.rejects(db.stop(), {
        code: 'ERR_TIMEOUT',
        message: /on no other member: start this one again if it has a tables file, or else repeat/,
      });
      world.heal();
      assert.equal(seed.settings.size, 0);
      const next = await start(world, options, { seed, files: process.files });
      assert.equal(next.settings.has('vat'), hasFile);
      if (!hasFile) next.settings.set('vat', '19');
      await world.until(() => seed.settings.has('vat'));
    },
  );

scene('a long job: awaited in the callback of stop(), its writes arrive', async (world) => {
  const seed = await start(world);
  const jobOn = async ({ db, settings }: Member): Promise<void> => {
    const end = db.node.beginJob();
    await world.sleep(15_000);
    try {
      settings.set('vat', '19');
    } finally {
      end();
    }
  };
  const hasty = await start(world, {}, { seed });
  await Promise.all([assert.rejects(jobOn(hasty)), hasty.db.stop()]);
  await warned(world, hasty, /^WARN_LISTENER.*its writes fail: await long jobs in the callback of/);
  const patient = await start(world, {}, { seed });
  const job = jobOn(patient);
  await patient.db.stop(() => job);
  assert.equal(seed.settings.get('vat'), '19');
  await neverWarns(world, patient, /a job is still running/);
});

for (const cure of ['await network.flush\\(\\) before you leave', 'keep them in a tables file'])
  scene(`a leave that nobody confirms: "${cure}" keeps the entries`, async (world) => {
    const seed = await start(world);
    const leaveCutOff = async (member: Member, isFlushed: boolean): Promise<void> => {
      await world.sleep(2_000);
      world.cut(member.process, seed.process);
      member.settings.set('vat', '19');
      if (isFlushed) {
        await assert.rejects(member.network.flush({ members: 1, timeoutMs: 1_000 }));
        world.heal();
        await member.network.flush({ members: 1 });
      }
      member.network.leave();
      await member.db.stop();
      world.heal();
    };
    const hasty = await start(world, {}, { seed });
    await leaveCutOff(hasty, false);
    await warned(world, hasty, new RegExp(`^WARN_LASTING_LOST.*which may be lost: .*${cure}`));
    assert.equal(seed.settings.size, 0);
    const options = cure.includes('file') ? { tables: { file: '/tables' } } : {};
    const careful = await start(world, options, { seed });
    await leaveCutOff(careful, !cure.includes('file'));
    if (cure.includes('file')) await start(world, options, { seed, files: careful.process.files });
    await world.until(() => seed.settings.has('vat'));
    await neverWarns(world, careful, /^WARN_LASTING_LOST/);
  });

for (const [cure, pauseMs, timeoutMs] of [
  ['make them quicker', 1, undefined],
  ['call leave\\(\\) with a longer timeoutMs', 100, 120_000],
] as const)
  scene(`a stop before listeners have all: "${cure}" lets them finish`, async (world) => {
    const heardBeforeStop = async (ms: number, leaveMs?: number) => {
      const member = await start(world);
      let heard = 0;
      const work = (): void => {
        if ((heard += 1) % 128 === 0) member.process.pause(ms);
      };
      const subscription = member.settings.subscribe(work, { local: true });
      for (let at = 0; at < 20_000; at += 1) member.settings.set('vat', `${at}`);
      if (leaveMs !== undefined) await member.db.leave({ timeoutMs: leaveMs });
      await member.db.stop();
      subscription.close();
      return { ...member, heard };
    };
    const hasty = await heardBeforeStop(100);
    await warned(world, hasty, new RegExp(`^WARN_LIMIT.*before its listeners.*${cure}`));
    assert.ok(hasty.heard < 20_000);
    assert.equal((await heardBeforeStop(pauseMs, timeoutMs)).heard, 20_000);
  });

// Mistaken calls and options

for (const advised of ['*', 'shop'])
  scene(
    `existingNetworks that protects nothing: ${advised} keeps an empty start out`,
    async (world) => {
      const mistaken = await start(world, { existingNetworks: ['all'] });
      await warned(
        world,
        mistaken,
        /protects nothing.*Use \* for all networks, or names such as shop/,
      );
      assert.equal(mistaken.network.standing, 'ready');
      const guarded = await start(world, { existingNetworks: [advised] });
      await neverWarns(world, guarded, /protects nothing/);
      assert.equal(guarded.network.standing, 'joining');
    },
  );

scene('a duration in expiresAt: in ttlMs, it keeps the entry that long', async (world) => {
  const member = await start(world);
  const codes = member.network.table('codes', utf8(), { ttlMs: 1_000 });
  codes.set('first', '1', { expiresAt: 60_000 });
  await warned(world, member, /^WARN_USAGE.*expires in 1970: .*a duration goes into ttlMs/);
  codes.set('second', '2', { ttlMs: 60_000 });
  await world.sleep(59_000);
  assert.deepEqual([...codes.keys()], ['second']);
});

scene('a misspelt option of leave(): the named one forgets the network', async (world) => {
  const member = await start(world, { tables: { file: '/tables' } });
  member.settings.set('vat', '19');
  const sizeAfter = async (options: object): Promise<number> => {
    member.db.network('shop')!.leave(options);
    await world.sleep(5_000);
    await member.db.joinNetwork('shop');
    return member.settings.size;
  };
  assert.equal(await sizeAfter({ forgot: true }), 1);
  const [option] = await warned(world, member, /^WARN_USAGE.*the network, pass \{ (\w+): true \}/);
  assert.equal(await sizeAfter({ [option!]: true }), 0);
});

scene('a subscription that overflows: with a larger buffer, it hears all', async (world) => {
  const member = await start(world);
  const heardWith = async (buffer: number): Promise<number> => {
    const table = member.network.table(`of ${buffer}`, utf8());
    let heard = 0;
    const subscription = table.subscribe(() => (heard += 1), { local: true, buffer });
    fill({ ...member, settings: table }, 10);
    await world.sleep(1_000);
    subscription.close();
    return heard;
  };
  assert.notEqual(await heardWith(2), 10);
  await warned(world, member, /^WARN_LIMIT: a subscription to the table of 2 .*raise buffer/);
  assert.equal(await heardWith(100), 10);
});

for (const cure of ['try again later', 'write without a batch', 'raise the limit'])
  scene(`too many batches: "${cure}" lets the write pass`, async (world) => {
    const writeOn = ({ network, settings }: Member, key: string): void =>
      network.batch(() => {
        for (const half of 'ab') settings.set(`${key}${half}`.padEnd(100), 'v');
      });
    const writeMany = (member: Member): void => {
      for (let at = 0; at < 20; at += 1) writeOn(member, `${at}`);
    };
    let member = await start(world, { limits: { maxBatchBytes: 2_000 } });
    assert.throws(() => writeMany(member), { code: 'ERR_TABLES_FULL', message: new RegExp(cure) });
    if (cure === 'try again later') await world.sleep(16 * 60_000);
    if (cure === 'raise the limit') {
      member = await restart(world, member, { limits: { maxBatchBytes: 100_000 } });
      writeMany(member);
    }
    if (cure === 'write without a batch') member.settings.set('lasta'.padEnd(100), 'v');
    else writeOn(member, 'last');
    assert.equal(member.settings.get('lasta'.padEnd(100)), 'v');
  });

scene('a long hand-over: with time to end, all entries arrive', async (world) => {
  const entriesAfter = async (graceMs: number): Promise<[Member, number]> => {
    const [heir, member] = await startPair(world, { compression: false });
    await world.sleep(2_000);
    world.network.setBandwidth(member.process.host, 20_000);
    fill(member, 80, 'x'.repeat(10_000));
    await Promise.race([member.db.stop().catch(() => undefined), world.sleep(graceMs)]);
    if (member.process.isRunning) member.process.crash();
    await world.sleep(5_000);
    return [member, heir.settings.size];
  };
  const [killed, few] = await entriesAfter(25_000);
  await warned(
    world,
    killed,
    /^WARN_LIMIT.*the rest can be lost, so give it a longer grace period/,
  );
  assert.ok(few < 80);
  assert.equal((await entriesAfter(120_000))[1], 80);
});

scene('a forget of a member that runs: once it has stopped, it passes', async (world) => {
  const [a, b] = await startPair(world);
  await assert.rejects(a.db.forget(b.db.name), /is still running: stop it first/);
  b.process.crash();
  await world.until(() => a.db.members().length === 1);
  await a.db.forget(b.db.name);
  await neverWarns(world, a, /^WARN_/);
});

scene('a lone surrogate: after toWellFormed(), the text is written', async (world) => {
  const { settings } = await start(world);
  const cut = 'a😀'.slice(0, 2);
  assert.throws(() => settings.set('name', cut), /lone surrogate.*or call toWellFormed\(\)/);
  settings.set('name', cut.toWellFormed());
  assert.equal(settings.get('name'), 'a\uFFFD');
});
