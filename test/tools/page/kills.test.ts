import assert from 'node:assert/strict';
import { test } from 'node:test';

import { QueryClient } from '../../../src/cluster/index.ts';
import { createMemoryRuntime } from '../../../src/simulator/index.ts';
import { describe } from '../../../src/tools/page/describe.ts';
import { Monitor } from '../../../src/tools/page/monitor.ts';
import type * as Survey from '../../../src/tools/survey/index.ts';
import {
  answeredOf,
  diagnose,
  runTests,
  Surveyor,
  Timeline,
} from '../../../src/tools/survey/index.ts';
import { LAST_RELEASE, loadRelease } from '../../../testkit/released.ts';
import { settleFully } from '../../support/command.ts';
import { needs } from '../../support/releases.ts';
import { addReleased } from '../../support/settings.ts';
import { KEY, Shop } from '../../support/shop.ts';
import { slow } from '../../support/slow.ts';

/** Four members, and an operator on another machine. */
async function watched() {
  const shop = await Shop.of(4);
  const runtime = createMemoryRuntime({ network: shop.network, host: '10.9.9.9', seed: 9 });
  const client = await shop.settle(QueryClient.open({ encryption: { keys: [KEY] }, runtime }));
  const surveyor = new Surveyor(client, () => [{ host: shop.node(1).host, port: 7946 }]);
  const survey = () => settleFully(shop, surveyor.inquire());
  const close = async (): Promise<void> => {
    await shop.settle(client.close());
    await shop.close();
  };
  return { shop, client, surveyor, survey, close };
}

for (const moment of ['before', 'after']) {
  slow(`a kill just ${moment} a survey is not blamed on a firewall`, async () => {
    const { shop, client, survey, close } = await watched();
    let found = await survey();
    await shop.kill(1);
    if (moment === 'before') found = await survey();
    const tests = await settleFully(shop, runTests(client, found));
    const { findings } = diagnose(found, tests, [], { label: '', showsKeys: false });
    assert.deepEqual(
      findings.map(({ problem }) => problem),
      moment === 'before' ? ['d1 at 10.1.0.1:7946 has stopped: nobody listens there'] : [],
    );
    assert.equal(tests.pairs.length, 3);
    await close();
  });
}

slow('reports of one process and incarnation are one event, however late they come', async () => {
  const { shop, client, survey, close } = await watched();
  const timeline = new Timeline(client);
  const failuresOf = async (name: string): Promise<string[]> => {
    await settleFully(shop, timeline.update(answeredOf(await survey())));
    const failures = timeline.events.filter(({ kind, text }) => kind === 'fail' && text === name);
    return failures.map(({ by }) => by.toSorted().join());
  };
  shop.node(3).runtime.pause(60_000);
  await shop.kill(4);
  await shop.sleep(120_000);
  assert.deepEqual(await failuresOf('d4'), ['d1,d2,d3']);

  await shop.add();
  shop.split(2);
  await shop.sleep(60_000);
  await settleFully(shop, timeline.update(answeredOf(await survey())));
  await shop.kill(5);
  await shop.sleep(60_000);
  assert.deepEqual(await failuresOf('d5'), ['d1,d2,d3']);
  await close();
});

slow('the page lists a frozen member as failed as soon as its timeline does', async () => {
  const { shop, surveyor, close } = await watched();
  const monitor = new Monitor(surveyor);
  await settleFully(shop, monitor.recent());
  shop.node(4).runtime.pause(40_000);
  const states = new Set<string | undefined>();
  for (let second = 0; second < 35; second += 1) {
    await shop.sleep(1_000);
    const { events, members } = describe(monitor.look()!, { label: '', showsValues: false });
    if (events.some(({ kind }) => kind === 'fail'))
      states.add(members.find(({ name }) => name === 'd4')?.state);
  }
  assert.deepEqual([...states], ['failed']);
  await shop.sleep(10_000);
  await close();
});

test('a command that outlives a clock that was ahead does not pass its time on', async () => {
  const { shop, client, survey, close } = await watched();
  const runtime = createMemoryRuntime({ network: shop.network, host: '10.0.7.7', seed: 7 });
  runtime.setDateOffset(3_600_000);
  await shop.add({ bindAddress: '10.0.7.7', runtime });
  await survey();
  for (let number = 1; number <= 5; number += 1) await shop.kill(number);
  await shop.sleep(2_000);
  const { db, host } = await shop.add({}, shop.node(1).host);
  const warnings: string[] = [];
  db.on('warning', ({ code }) => warnings.push(code));
  assert.equal(answeredOf(await survey()).length, 1);
  const pong = client.ping({ name: 'd6', address: { host, port: 7946 } }, 500);
  assert.notEqual(await settleFully(shop, pong), null);
  assert.deepEqual(warnings, []);
  await close();
});

/** Members report no join in their own first seconds, so the third starts later. */
async function joinedByThird(): Promise<Shop> {
  const shop = await Shop.of(2);
  await shop.sleep(3_000);
  await shop.add();
  await shop.sleep(3_000);
  return shop;
}

/** What `networkdb events` prints about one member. */
async function historyOf(shop: Shop, name: string): Promise<string[]> {
  const { output } = await shop.run(['events']);
  return [...output.matchAll(new RegExp(`(join|fail|leave) +${name} `, 'g'))].map(
    ([, kind]) => kind!,
  );
}

for (const address of ['its', 'another']) {
  const restart = (shop: Shop) =>
    shop.add({ nodeName: 'd3' }, address === 'its' ? shop.node(3).host : undefined);

  slow(`quick kills are listed one by one, with restarts at ${address} address`, async () => {
    const shop = await joinedByThird();
    for (const number of [3, 4]) {
      await shop.kill(number);
      await shop.sleep(5_000);
      await restart(shop);
      await shop.sleep(2_000);
    }
    assert.deepEqual(await historyOf(shop, 'd3'), ['join', 'fail', 'join', 'fail', 'join']);
    await shop.close();
  });

  slow(
    `a kill that a frozen member reports after the restart at ${address} address is listed once`,
    async () => {
      const shop = await joinedByThird();
      shop.node(2).runtime.pause(35_000);
      await shop.kill(3);
      await shop.sleep(38_000);
      await restart(shop);
      await shop.sleep(20_000);
      assert.deepEqual(await historyOf(shop, 'd3'), ['join', 'fail', 'join']);
      await shop.close();
    },
  );
}

slow('a hung process fails before its successor at another address joins', async () => {
  const shop = await joinedByThird();
  const seeds = [shop.node(1).host, shop.node(2).host];
  shop.node(3).runtime.pause(20_000);
  const { db } = await shop.spawnDb({ nodeName: 'd3', encryption: { keys: [KEY] } });
  await shop.settle(db.join(seeds));
  await shop.sleep(8_000);
  assert.deepEqual(await historyOf(shop, 'd3'), ['join', 'fail', 'join']);
  await shop.sleep(20_000);
  await shop.close();
});

slow('a process that freezes twice fails twice', async () => {
  const shop = await joinedByThird();
  for (let round = 0; round < 2; round += 1) {
    shop.node(3).runtime.pause(40_000);
    await shop.sleep(50_000);
  }
  assert.deepEqual(await historyOf(shop, 'd3'), ['join', 'fail', 'join', 'fail', 'join']);
  await shop.close();
});

slow('a process that returns after the others have forgotten it joins again', async () => {
  const shop = await Shop.of(3);
  for (let round = 0; round < 2; round += 1) {
    shop.node(3).runtime.pause(170_000);
    await shop.sleep(200_000);
  }
  assert.deepEqual(await historyOf(shop, 'd3'), ['join', 'fail', 'join', 'fail', 'join']);
  await shop.close();
});

slow('a leave that a cut-off member has missed is no failure', async () => {
  const shop = await joinedByThird();
  shop.split(1);
  await settleFully(shop, shop.node(3).db.stop());
  await shop.sleep(40_000);
  shop.split(1, 'mend');
  await shop.sleep(60_000);
  assert.deepEqual(await historyOf(shop, 'd3'), ['join', 'leave']);
  await shop.close();
});

slow('a kill is listed even if the restart comes before any suspicion', async () => {
  const shop = await joinedByThird();
  await shop.kill(3);
  await shop.add({ nodeName: 'd3' }, shop.node(3).host);
  await shop.sleep(6_000);
  await shop.kill(4);
  await shop.sleep(20_000);
  assert.deepEqual(await historyOf(shop, 'd3'), ['join', 'fail', 'join', 'fail']);
  await shop.close();
});

slow(
  "members of the last release and of this one read each other's events",
  needs(LAST_RELEASE),
  async () => {
    const shop = await joinedByThird();
    await addReleased(shop, LAST_RELEASE);
    shop.node(4).runtime.pause(35_000);
    await shop.kill(3);
    await shop.sleep(38_000);
    await shop.add({ nodeName: 'd3' }, shop.node(3).host);
    await shop.sleep(2_000);
    await shop.kill(5);
    await shop.sleep(20_000);
    assert.deepEqual(await historyOf(shop, 'd3'), ['join', 'fail', 'join', 'fail']);
    assert.match(
      (await shop.run(['events'])).output,
      /fail +d3 +\(3 members\)\n(.*\n)*.*fail +d3 +\(3 members/,
    );

    const old = await loadRelease<typeof Survey>(LAST_RELEASE, 'tools/survey/index.js');
    const { queries, localMember } = shop.node(4).db;
    const survey = await settleFully(shop, new old.Surveyor(queries, () => [localMember]).survey());
    const events = await settleFully(
      shop,
      new old.Timeline(queries).update(old.answeredOf(survey)),
    );
    const failure = events.findLast(({ kind, text }) => kind === 'fail' && text === 'd3');
    assert.deepEqual(failure?.by.toSorted(), ['d1', 'd2', 'd4']);
    await shop.close();
  },
);
