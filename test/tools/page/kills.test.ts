import assert from 'node:assert/strict';
import { test } from 'node:test';

import { QueryClient } from '../../../src/cluster/index.ts';
import { createMemoryRuntime } from '../../../src/simulator/index.ts';
import {
  answeredOf,
  diagnose,
  runTests,
  Surveyor,
  Timeline,
} from '../../../src/tools/survey/index.ts';
import { settleFully } from '../../support/command.ts';
import { KEY, Shop } from '../../support/shop.ts';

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
  return { shop, client, survey, close };
}

for (const moment of ['before', 'after']) {
  test(`a kill just ${moment} a survey is not blamed on a firewall`, async () => {
    const { shop, client, survey, close } = await watched();
    let found = await survey();
    await shop.kill(1);
    if (moment === 'before') found = await survey();
    const tests = await settleFully(shop, runTests(client, found));
    const { findings } = diagnose(found, tests, { label: '', showsKeys: false });
    assert.deepEqual(
      findings.map(({ problem }) => problem),
      moment === 'before' ? ['d1 at 10.1.0.1:7946 has stopped: nobody listens there'] : [],
    );
    assert.equal(tests.pairs.length, 3);
    await close();
  });
}

test('a late report of a kill joins the first, unless the member has run since', async () => {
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
  assert.deepEqual(await failuresOf('d5'), ['d1,d2', 'd3']);
  await close();
});
