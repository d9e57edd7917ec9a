import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { AnswerLine, Query } from '../../../src/memberlist/index.ts';
import { QueryClient } from '../../../src/cluster/index.ts';
import type { MemberContext } from '../../../src/memberlist/member-context.ts';
import { QueryServer } from '../../../src/cluster/queries/query-server.ts';
import { Counters } from '../../../src/runtime/index.ts';
import { createMemoryRuntime, VirtualClock } from '../../../src/simulator/index.ts';
import { DbCluster } from '../../../testkit/cluster.ts';
import { slow } from '../../support/slow.ts';

const encryption = { keys: ['05'.repeat(32)] };
const MEMBER = { host: '10.1.0.1', port: 7946 };

async function visit(cluster: DbCluster, seed: number): Promise<QueryClient> {
  const runtime = createMemoryRuntime({ network: cluster.network, host: `10.8.0.${seed}`, seed });
  return cluster.settle(QueryClient.open({ encryption, runtime }));
}

async function answerTo(client: QueryClient, query: Query): Promise<readonly AnswerLine[]> {
  const lines: AnswerLine[] = [];
  for await (const line of client.ask(MEMBER, query)) lines.push(line);
  return lines;
}

test('unknown or malformed queries are rejected and change nothing', async () => {
  const cluster = new DbCluster();
  const { db } = await cluster.spawnDb({ encryption });
  const client = await visit(cluster, 1);
  const junk: unknown[] = [{ ask: 'nonsense' }, { ask: 5 }, {}, { ask: 'x'.repeat(40_000) }];
  for (const query of junk) {
    await assert.rejects(cluster.settle(answerTo(client, query as Query)), {
      code: 'ERR_REMOTE',
    });
  }
  assert.equal(db.stats().membership.counters['questions.refused'], junk.length);
  const fields = [{ members: 'x' }, { members: [null, 3, {}] }, {}];
  for (const each of fields) {
    assert.deepEqual(await cluster.settle(answerTo(client, { ask: 'probe', ...each })), []);
  }
  assert.equal(db.stats().membership.members, 1);
  await cluster.settle(client.close());
  await cluster.close();
});

slow('at most sixteen queries are open at once, and silent clients are dropped', async () => {
  const cluster = new DbCluster();
  const { db } = await cluster.spawnDb({ encryption });
  await cluster.settle(db.joinNetwork('shop'));
  const client = await visit(cluster, 1);
  const watches = Array.from({ length: 16 }, () => answerTo(client, { ask: 'watch' }));
  const ended = Promise.allSettled(watches);
  cluster.runFor(5_000);
  for (let turns = 0; turns < 50; turns += 1) await cluster.settle(Promise.resolve());
  const other = await visit(cluster, 2);
  await assert.rejects(cluster.settle(answerTo(other, { ask: 'status' })), /too many queries/);
  cluster.network.cut('10.8.0.1', MEMBER.host);
  cluster.runFor(60_000);
  const [status] = await cluster.settle(answerTo(other, { ask: 'status' }));
  assert.equal(status?.['member'], 'd1');
  await cluster.settle(client.close());
  await cluster.settle(other.close());
  await cluster.close();
  await Promise.race([ended, Promise.resolve()]);
});

test('rejected clients use no slot, and their streams close soon', () => {
  const clock = new VirtualClock();
  const context = {
    counters: new Counters(),
    keyring: { isEnabled: false },
    ports: { clock },
  } as unknown as MemberContext;
  const queries = new QueryServer(context, () => []);
  let open = 0;
  const ask = (host: string): string => {
    open += 1;
    const stream = { write: () => true, close: () => void (open -= 1) };
    const greeting = new TextEncoder().encode('{"ask":"status"}');
    const { answer } = queries.accept(greeting, stream, { host, isSealed: false });
    return new TextDecoder().decode(answer);
  };
  for (let i = 0; i < 100; i += 1) assert.match(ask('10.0.0.9'), /^{"refused":"the cluster has no/);
  for (const host of ['127.0.0.1', '::1']) assert.equal(ask(host), '{}');
  clock.runFor(3_000);
  assert.equal(open, 2);
  queries.stop();
  assert.equal(open, 0);
});
