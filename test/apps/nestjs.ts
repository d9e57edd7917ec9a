import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';

import { io as connect } from 'socket.io-client';

import type { Child } from '../../testkit/child.ts';
import { stopBesideClients, WITH_WEBSOCKETS } from '../support/lingering-clients.ts';
import { App, LIMIT_MS, until } from './app.ts';
import { ask, startLoad } from './load.ts';

const PERIOD_MS = 4_000;
const DRAIN_MS = '987654';
/** Makes a replica's wait for the load balancer end on a signal, so that the test need not win a race with a timer. */
const HELD_DRAIN = `
  const timers = require('node:timers/promises');
  const { setTimeout } = timers;
  const released = new Promise((resolve) => process.on('SIGWINCH', resolve));
  timers.setTimeout = (ms, ...rest) => (ms === ${DRAIN_MS} ? released : setTimeout(ms, ...rest));
  require('node:module').syncBuiltinESMExports();`;

interface Replica {
  readonly child: Child;
  readonly url: string;
}

/** Three replicas of examples/nestjs are replaced one by one under load, and then one is killed. */
export async function nestjs(t: TestContext, tarball: string): Promise<void> {
  const app = await App.install(t, 'examples/nestjs', tarball);
  await app.run(['npm', 'run', 'build']);
  writeFileSync(join(app.folder, 'held-drain.cjs'), HELD_DRAIN);
  const all: Replica[] = [];
  /** The replicas to which the load balancer sends requests. */
  const ready: Replica[] = [];
  const start = async (): Promise<void> => {
    const child = app.start([process.execPath, '-r', './held-drain.cjs', 'dist/main.js'], {
      PORT: '0',
      DRAIN_MS,
      ...WITH_WEBSOCKETS,
    });
    const [, url = ''] = await child.prints(/serving (\S+)\n/, LIMIT_MS);
    all.push({ child, url });
    ready.push({ child, url });
  };
  const runsOf = (job: string): number[] =>
    all
      .flatMap(({ child }) => [...child.output.matchAll(new RegExp(`^${job} at (\\d+)$`, 'gm'))])
      .map(([, at]) => Number(at))
      .sort((a, b) => a - b);
  const untilRuns = async (count: number): Promise<void> => {
    const since = Date.now();
    const hasRun = (job: string): boolean => runsOf(job).filter((at) => at > since).length >= count;
    await until(
      () => 'runs of both jobs',
      () => hasRun('report') && hasRun('sweep'),
    );
  };
  for (let count = 0; count < 3; count += 1) await start();
  assert.equal((await ask(`${ready[0]!.url}/flags/dark`, 'PUT')).status, 200);
  for (const { url } of ready)
    await until(
      () => `the flag at ${url}`,
      async () => (await ask(`${url}/flags/dark`)).body.includes('true'),
    );

  await t.test('a rolling deploy under load fails no request, and keeps the flag', async (t) => {
    let turn = 0;
    const open = new Set<Promise<unknown>>();
    const send: typeof ask = (url) => {
      const answer = ask(url);
      open.add(answer);
      return answer.finally(() => open.delete(answer));
    };
    const stop = startLoad(t, () => `${ready[(turn += 1) % ready.length]!.url}/flags/dark`, send);
    await untilRuns(1);
    for (const { child, url } of [...ready]) {
      await start();
      child.kill('SIGTERM');
      await until(
        () => 'the health check to fail',
        async () => (await ask(`${url}/ready`)).status === 503,
      );
      ready.shift();
      await Promise.all(open);
      child.kill('SIGWINCH');
      await child.ended(LIMIT_MS);
      assert.doesNotMatch(child.output, /error/i);
    }
    const answers = await stop();
    const distinct = new Set(answers.map(({ status, body }) => `${status} ${body}`));
    assert.deepEqual([...distinct], ['200 {"isOn":true}']);
    t.diagnostic(`${answers.length} requests`);
  });

  await t.test('a room of the socket.io gateway spans the replicas', async (t) => {
    const heard: string[][] = [];
    const clients = ready.map(({ url }, at) => {
      const client = connect(url, { transports: ['websocket'], forceNew: true });
      t.after(() => client.close());
      heard[at] = [];
      return client.on('said', (text: string) => heard[at]!.push(text));
    });
    await Promise.all(clients.map((each) => each.timeout(LIMIT_MS).emitWithAck('join', 'lobby')));
    const texts = Array.from({ length: 100 }, (_, number) => `message ${number}`);
    for (const text of texts) clients[0]!.emit('say', text);
    await until(
      () => 'all messages',
      () => heard.flat().length >= 2 * texts.length,
    );
    assert.deepEqual(heard, [[], texts, texts]);
  });

  await t.test(
    '@Cron and @Interval run at most once per period, and go on after a kill',
    async (t) => {
      await untilRuns(1);
      const last = `report at ${runsOf('report').at(-1)}`;
      await ready.find(({ child }) => child.output.includes(last))!.child.stop('SIGKILL');
      await untilRuns(2);
      const periods = runsOf('report').map((at) => Math.floor(at / PERIOD_MS));
      // A busy machine may skip a period. The simulations of cron check that a healthy cluster skips none.
      assert.deepEqual(periods, [...new Set(periods)]);
      // A change of runner moves an interval's rhythm by up to half a period.
      const sweeps = runsOf('sweep');
      const meanMs = (sweeps.at(-1)! - sweeps[0]!) / (sweeps.length - 1);
      t.diagnostic(`${sweeps.length} sweeps, ${Math.round(meanMs)} ms apart`);
      assert.ok(meanMs > 0.8 * PERIOD_MS, sweeps.join(' '));
    },
  );

  await t.test('a replica stops beside clients that linger', async () => {
    const { child, url } = ready.find((replica) => !replica.child.isOver)!;
    child.kill('SIGWINCH');
    const { signal } = await stopBesideClients(url, () => child.stop('SIGTERM', LIMIT_MS));
    assert.notEqual(signal, 'SIGKILL', child.tail());
  });
}
