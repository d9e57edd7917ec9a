import assert from 'node:assert/strict';
import { test } from 'node:test';

import { run } from '../../../src/tools/cli/run.ts';
import { cronCoordinator } from '../../../src/add-ons/cron/index.ts';
import { json, utf8 } from '../../../src/index.ts';
import { TransportError } from '../../../src/runtime/index.ts';
import type { FileStore } from '../../../src/runtime/index.ts';
import { createMemoryRuntime, MemoryFiles, simulate } from '../../../src/simulator/index.ts';
import { readStatus } from '../../../src/tools/survey/index.ts';
import { recordingTerminal } from '../../support/command.ts';
import { KEY, Shop } from '../../support/shop.ts';
import { slow } from '../../support/slow.ts';

/*
 * Stages faults in simulated clusters. The tools must name each for as long as it lasts, and no longer.
 */

const FIVE_MINUTES = 300_000;

async function assertFine(shop: Shop): Promise<void> {
  const { output, exitCode } = await shop.run(['status']);
  assert.match(output, /^shop: OK, \d+ members\n$/);
  assert.equal(exitCode, 0);
}

slow('one stall of 700 ms is a note, and one of 2.5 s is a problem', async () => {
  const shop = await Shop.of(3);
  shop.node(2).runtime.pause(700);
  await shop.sleep(2_000);
  await assertFine(shop);
  const { notes } = JSON.parse((await shop.run(['status', '--json'])).output) as {
    notes: string[];
  };
  assert.match(notes.join(), /^the event loop of d2 stalled for \d+ ms/);
  shop.node(3).runtime.pause(2_500);
  await shop.sleep(5_000);
  assert.match((await shop.run(['status'])).output, /DEGRADED.*\n +the event loop of d3 stalls/);
  await shop.close();
});

test('status and members say which members share a machine', async () => {
  const shop = await Shop.of(1);
  for (const machine of ['a', 'b', 'a']) await shop.add({ machine });
  const { output, told } = await shop.run(['status']);
  assert.doesNotMatch(output, /machine/);
  const [, shared] = /^machines: 10\.1\.0\.1 \(d1\), (\w{6}) \(d2, d4\), \w{6} \(d3\)$/m.exec(
    told.join('\n'),
  )!;
  const { machines } = JSON.parse((await shop.run(['status', '--json'])).output) as {
    machines: unknown[];
  };
  assert.deepEqual(machines[1], { machine: shared, members: ['d2', 'd4'] });
  assert.match((await shop.run(['members'])).output, new RegExp(`^d4 .* ${shared}\\b`, 'm'));
  await shop.close();
});

for (const leavesAfterMs of [0, 500]) {
  slow(
    `a rollout is OK if DNS lists a stopped member, and the last old one leaves after ${leavesAfterMs} ms`,
    async () => {
      const shop = await Shop.of(4);
      const operator = '10.9.9.9';
      const stop = async (number: number): Promise<void> => {
        const { db, host } = shop.node(number);
        await db.stop();
        // The address of a removed pod does not even refuse.
        for (const other of [operator, ...shop.dbs.map((node) => node.host)])
          if (other !== host) shop.network.cut(host, other);
      };
      await shop.settle(stop(1));
      shop.clock.schedule(leavesAfterMs, () => void stop(2));
      const seeds = shop.dbs.flatMap(({ host }) => ['--seed', host]);
      const { output, exitCode } = await shop.run(['status', ...seeds], { host: operator });
      assert.deepEqual([output, exitCode], ['shop: OK, 2 members\n', 0]);
      await shop.close();
    },
  );
}

slow('an even split is found from one seed, with its cause and the keys that differ', async () => {
  const shop = await Shop.of(4);
  shop.flags(1).set('checkout', 'old');
  shop.flags(1).set('search', 'same');
  shop.node(1).db.network('shop')!.table('services', json()).set('d1', 80);
  await shop.sleep(2_000);
  shop.split(2);
  shop.flags(4).set('checkout', 'new');
  await shop.sleep(150_000);
  const { output, exitCode } = await shop.run(['status']);
  assert.deepEqual(output.split('\n'), [
    'shop: SPLIT for 2 min, 4 members in 2 groups',
    '  d1 d2 | d3 d4    UDP and TCP are blocked between them',
    '  shop/flags: 1 key differs (checkout)',
    '',
  ]);
  assert.equal(exitCode, 1);
  const [members, tables] = [await shop.run(['members']), await shop.run(['tables'])];
  assert.match(members.output, /^d4 +\S+ +alive +2 /m);
  assert.match(tables.output, /^shop +flags +2 +4 +0 +- +checkout +d1 on /m);
  const [top, rotate] = [await shop.run(['top']), await shop.run(['rotate-key'])];
  assert.match(top.output, /SPLIT in 2 groups/);
  assert.match(rotate.told.join(), /the cluster is split/);
  const set = await shop.run(['set', 'shop', 'flags', 'search', '1']);
  assert.match(set.output, /2 of 4 members hold the change/);
  assert.match((await shop.run(['forget', 'd4'])).told.join(), /still running/);
  for (const result of [members, tables, top, rotate, set]) assert.equal(result.exitCode, 1);
  shop.split(2, 'mend');
  await shop.sleep(40_000);
  await assertFine(shop);
  await shop.close();
});

slow('seeds that never met are a split, and a seed with another key is named', async () => {
  const shop = await Shop.of(2);
  await shop.spawnDb({ encryption: { keys: [KEY] } });
  await shop.spawnDb({ encryption: { keys: ['09'.repeat(32)] } });
  const { output } = await shop.run(['status', '--seed', '10.1.0.1,10.1.0.3,10.1.0.4,10.1.0.99']);
  assert.deepEqual(output.split('\n').slice(0, 3), [
    'shop: SPLIT, 3 members in 2 groups',
    '  d1 d2 | d3    they do not know each other',
    '  the seed 10.1.0.4:7946 has another key or label',
  ]);
  await shop.close();
});

slow(
  'a killed member is a finding until it is replaced, and listed until it is forgotten',
  async () => {
    const shop = await Shop.of(3);
    await shop.kill(1);
    await shop.sleep(FIVE_MINUTES);
    assert.match(
      (await shop.run(['status'])).output,
      /\n {2}d1 at \S+ is dead for 4 min: nobody listens/,
    );
    await shop.add();
    await shop.sleep(2_000);
    await assertFine(shop);
    assert.match(
      (await shop.run(['doctor'])).output,
      /^cured: failed and replaced by new members: d1$/m,
    );
    const listed = await shop.run(['members']);
    assert.match(listed.output, /^d1 .* dead .* failed \d min ago, replaced +host +-$/m);
    assert.equal(listed.exitCode, 0);
    const { output: events } = await shop.run(['events']);
    assert.match(events, /Z {2}fail +d1 {2}\(2 members\)\n.*Z {2}join +d4 /);
    assert.equal(events.match(/ join +d2 /g)?.length, 1);
    assert.equal((await shop.run(['forget', 'd1'])).output, 'd1 was forgotten by 3 members\n');
    assert.doesNotMatch((await shop.run(['members'])).output, /^d1/m);
    // Seeds are called again whatever the members remember.
    for (const at of [2, 3, 4]) shop.node(at).db.setBootstrap([]);
    let calls = 0;
    shop.network.dropDial = (_from, to) => (calls += Number(to.host === '10.1.0.1')) < 0;
    await shop.sleep(30_000);
    assert.equal(calls, 0);
    assert.match((await shop.run(['forget', 'd1'])).told.join(), /no failed member "d1"/);
    await shop.close();
  },
);

slow('a deploy that starts each new member first and kills the old one ends healthy', async () => {
  const shop = await Shop.of(3);
  await shop.sleep(FIVE_MINUTES);
  for (const old of [1, 2, 3]) {
    await shop.add();
    await shop.sleep(10_000);
    await shop.kill(old);
    await shop.sleep(10_000);
  }
  await shop.sleep(10_000);
  await assertFine(shop);
  await shop.kill(4);
  await shop.sleep(60_000);
  assert.match((await shop.run(['status'])).output, /d4 at \S+ is dead/);
  await shop.close();
});

slow('writes on their way are no difference, but entries that a member rejects are', async () => {
  const shop = await Shop.of(4);
  let count = 0;
  const write = (): void => {
    shop.flags(1 + (count % 4)).set(`k${count % 7}`, (count += 1));
    timer = shop.clock.schedule(20, write);
  };
  let timer = shop.clock.schedule(0, write);
  for (let round = 0; round < 3; round += 1) await assertFine(shop);
  await shop.add({ limits: { maxValueBytes: 10 } });
  shop.flags(1).set('large', 'x'.repeat(100));
  await shop.sleep(5_000);
  assert.match(
    (await shop.run(['status'])).output,
    /shop\/flags: 1 key differs \(large\); behind: d5/,
  );
  timer.cancel();
  await shop.close();
});

slow(
  'a full disk, a blocked loop, a wrong key, a slow reader and a failing task are named until cured',
  async () => {
    const shop = await Shop.of(3);
    const faults = { last: true };
    const runtime = createMemoryRuntime({ network: shop.network, host: '10.1.0.4', seed: 4 });
    const disk = new MemoryFiles().store(runtime.clock);
    const full =
      (write: FileStore['write']): FileStore['write'] =>
      (path, text, done) => {
        if (!faults.last) return write(path, text, done);
        runtime.clock.schedule(0, () =>
          done(new TransportError('ERR_FILE', `cannot write ${path}: no space left`)),
        );
      };
    faults.last = false;
    const files = { ...disk, write: full(disk.write), append: full(disk.append) };
    await shop.add({ runtime: { ...runtime, files }, tables: { file: 'tables.db' } });
    faults.last = true;
    shop.flags(1).set('checkout', true);
    const stranger = await shop.spawnDb({ encryption: { keys: ['09'.repeat(32)] } });
    await shop.settle(
      stranger.db.join(async function* () {
        yield ['10.1.0.1'];
      }),
    );
    const orders = (at: number) => shop.node(at).db.network('shop')!.channel('orders', utf8());
    const pause = (ms: number) => new Promise<void>((resolve) => shop.clock.schedule(ms, resolve));
    const cron = cronCoordinator(shop.node(1).db.network('shop')!);
    const repeat = async (ms: number, step: () => unknown): Promise<void> => {
      while (shop.node(1).db.node.isOpen) {
        await pause(ms);
        await (async () => step())().catch(() => undefined);
      }
    };
    void (async () => {
      for await (const message of orders(3).watch())
        if (faults.last && message.from === 'd1') await pause(2_000);
    })();
    void repeat(200, () => faults.last && orders(1).publish('x'.repeat(50_000)));
    void repeat(5_000, () => faults.last && shop.node(2).runtime.pause(600));
    void repeat(10_000, () => cron.run('report', () => assert.ok(!faults.last, 'no printer')));
    await shop.sleep(FIVE_MINUTES);
    const { output } = await shop.run(['status']);
    for (const expected of [
      /^shop: DEGRADED, 4 members, 5 problems$/m,
      /d4 has been unable to write tables.db for \d min: no space left/,
      /d3 reads the channel shop\/orders too slowly: .* at d1/,
      /the task shop\/report failed on d1: no printer/,
      /the event loop of d2 stalls: up to \d+ ms, 1\d % of the last minute/,
      /WARN_FOREIGN_TRAFFIC.*10\.1\.0\.5.* key/,
    ]) {
      assert.match(output, expected);
    }
    assert.match((await shop.run(['channels'])).output, /^shop +orders +d3 +d1 +\d+ /m);
    assert.match(
      (await shop.run(['cron'])).output,
      /^shop +report +d1 +\S+Z +failed .* no printer$/m,
    );
    faults.last = false;
    await shop.settle(stranger.db.close());
    await shop.sleep(160_000);
    await assertFine(shop);
    const { cured } = JSON.parse((await shop.run(['doctor', '--json'])).output) as {
      cured: { code: string }[];
    };
    assert.deepEqual(
      [...new Set(cured.map(({ code }) => code))],
      ['file', 'stall', 'WARN_FOREIGN_TRAFFIC'],
    );
    await shop.close();
  },
);

slow('watch moves on when the machine of its member vanishes', async () => {
  const shop = await Shop.of(2);
  shop.flags(2).set('before', 1);
  shop.clock.schedule(2_000, () => {
    shop.node(1).runtime.pause(120_000);
    shop.flags(2).set('after', 2);
  });
  shop.clock.schedule(30_000, () => void shop.node(2).db.close());
  const { output, told } = await shop.run(['watch', 'shop', 'flags']);
  assert.match(output, /before.*\n=\n\+ shop flags after/);
  assert.ok(told.includes('note: the watch at d1 has ended; watching at d2'));
  await shop.close();
});

slow('watch moves on, and shows no deletes, when its member leaves the network', async () => {
  for (const isEmpty of [false, true]) {
    const shop = await Shop.of(2);
    if (!isEmpty) shop.flags(2).set('before', 1);
    shop.clock.schedule(2_000, () => shop.node(1).db.network('shop')!.leave());
    shop.clock.schedule(3_000, () => shop.flags(2).set('after', 2));
    shop.clock.schedule(8_000, () => void shop.node(2).db.close());
    const { output } = await shop.run(['watch', 'shop', 'flags']);
    assert.match(output, /^\+ shop flags after/m);
    assert.doesNotMatch(output, /^-/m);
    await shop.close();
  }
});

slow('top and events --follow carry on when their seed stops', async () => {
  for (const [args, expected] of [
    [['top'], /2 members: 1 alive, 1 dead/],
    [['events', '--follow'], /^\S+ +join +d1 [^]*\n\S+ +fail +d1 {2}\(d2\)\n$/],
  ] as const) {
    const shop = await Shop.of(2);
    shop.clock.schedule(3_000, () => void shop.node(1).db.close());
    shop.clock.schedule(20_000, () => void shop.node(2).db.close());
    const { output, exitCode } = await shop.run(args, { columns: 100 });
    assert.match(output, expected);
    assert.equal(exitCode, 3);
    await shop.close();
  }
});

slow('presence lists topics and decodes users, without those who left', async () => {
  const shop = await Shop.of(2);
  const room = shop.node(2).db.network('shop')!.presence('room', json());
  room.track('ada', { typing: true });
  room.track('bob', {}).end();
  await shop.sleep(1_000);
  assert.match((await shop.run(['presence'])).output, /^shop +room +2$/m);
  const { output } = await shop.run(['presence', 'shop', 'room']);
  assert.match(output, /^ID +MEMBER +STATE\nada +d2 +\{"typing":true\}\n$/);
  await shop.close();
});

test('a status with fields of any type is read without an exception', () => {
  const fields =
    'member stalls lastMinute keys traffic timings refusedBy limit warning suspect by network lag gone file backlog report';
  for (const junk of [null, 1, 'x', [], [null], {}, { kind: 'task', task: [] }]) {
    const line = Object.fromEntries(fields.split(' ').map((name) => [name, junk]));
    const status = readStatus([line, line]);
    assert.deepEqual([status.uptimeMs, status.failed[0]?.agoMs], [0, 0]);
  }
});

test('a frozen seed that no member knows gets a note, and one where nobody listens does not', async () => {
  await simulate({ nodes: 1, config: { encryption: { keys: [KEY] } } }, async (world) => {
    const [frozen, gone] = [await world.spawn({ join: false }), await world.spawn({ join: false })];
    await world.node('n1').db.joinNetwork('shop');
    frozen.pause(60_000);
    gone.crash();
    const seeds = [world.node('n1'), frozen, gone].map(({ host }) => host).join();
    const args = ['status', '--json', '--seed', seeds, '--key-file', '-'];
    const { terminal, output } = recordingTerminal(args, { input: KEY });
    let count = 0;
    await run(terminal, () => world.start(`tool ${(count += 1)}`, () => undefined).runtime);
    assert.deepEqual((JSON.parse(output()) as { notes: unknown }).notes, [
      `${frozen.host}:7946: no member knows this seed, and it does not answer, so it may be in another group`,
    ]);
  });
});

slow('a different profile names only the options that differ', async () => {
  const shop = await Shop.of(2);
  await shop.add({ gossip: { intervalMs: 100 } });
  await shop.add({ suspicion: { mult: 8 } });
  const { output } = await shop.run(['status']);
  assert.match(output, /on d3: gossip\.intervalMs 100; most members have gossip\.intervalMs 200$/m);
  assert.match(output, /on d4: suspicion\.mult 8; most members have suspicion\.mult 4$/m);
  await shop.close();
});

// @shows diagnostics-4
slow('findings name no key of a table that any member has opened with logKeys: false', async () => {
  const shop = await Shop.of(2);
  await shop.add({ limits: { maxValueBytes: 10 } });
  // The command compares d1 with d3, and neither has opened the table.
  const network = shop.node(2).db.network('shop')!;
  network
    .table('tokens', json(), { lifetime: 'network', logKeys: false })
    .set('SECRET', 'x'.repeat(100));
  shop.flags(2).set('plain', 'x'.repeat(100));
  await shop.sleep(5_000);
  for (const args of [['status'], ['doctor', '--json'], ['tables']]) {
    const { output } = await shop.run(args);
    assert.match(output, /plain[^]*tokens.*(1 key differs|1 hidden)/);
    assert.doesNotMatch(output, /SECRET/);
  }
  assert.match((await shop.run(['tables', '--json'])).output, /"SECRET"/);
  for (let at = 0; at < 100; at += 1) network.table(`more-${at}`, json(), { logKeys: false });
  assert.doesNotMatch(
    (await shop.run(['status'])).output,
    /SECRET|plain/,
    'too many tables to list',
  );
  await shop.close();
});

slow('findings name no key of a table that no answering member has opened', async () => {
  const shop = await Shop.of(2);
  await shop.add({ limits: { maxValueBytes: 10 } });
  const network = shop.node(2).db.network('shop')!;
  network
    .table('tokens', json(), { lifetime: 'network', logKeys: false })
    .set('SECRET', 'x'.repeat(100));
  await shop.sleep(5_000);
  await shop.kill(2);
  await shop.sleep(30_000);
  // A member that acts for an operator learns nothing about the table.
  await shop.run(['set', 'shop', 'tokens', 'other', '1']);
  await shop.run(['get', 'shop', 'tokens', 'other']);
  for (const command of ['status', 'doctor', 'tables']) {
    const { output } = await shop.run([command]);
    assert.match(output, /tokens.*(1 key differs|1 hidden)/);
    assert.doesNotMatch(output, /SECRET/);
  }
  await shop.close();
});
