import { get } from 'node:http';
import { setTimeout as delay } from 'node:timers/promises';

import { Child } from '../../testkit/child.ts';
import { brokerVersion, startRedis } from '../brokers/server.ts';
import { installPackages } from '../framework/install.ts';

/*
 * networkdb/express-session beside connect-redis: three replicas each, through a deploy, a kill and a freeze.
 *
 *   npm run bench:sessions
 *
 * Each visitor logs in, changes the session and logs out. A second request runs beside the change and the logout, and
 * a later one checks each step. Every request goes to the next replica, also to a frozen one. A visitor whose request
 * fails is dropped. Exits with 1 if our store misses or undoes more than connect-redis.
 */

const SIDES = ['networkdb', 'connect-redis'] as const;
const FAULTS = [
  'missed logins',
  'undone changes',
  'undone logouts, beside a read',
  'undone logouts, beside a save',
] as const;
const PHASES = ['calm', 'deploy', 'kill', 'freeze'] as const;
const VISITOR_EVERY_MS = 100;
const THINK_MS = 250;
/** Long enough for the others to declare the replica failed, and shorter than a session. */
const FREEZE_MS = 10_000;
const LIMIT_MS = 30_000;

type Phase = (typeof PHASES)[number];
type Side = (typeof SIDES)[number];

interface Ports {
  readonly port: number;
  readonly gossipPort: number;
}

interface Replica extends Ports {
  readonly child: Child<never, Ports>;
}

interface Outcome {
  readonly faults: Record<(typeof FAULTS)[number], number>;
  /** By the phase in which they began. */
  readonly loginsMs: Record<Phase, number[]>;
  phase: Phase;
  finished: number;
  dropped: number;
}

console.log(await brokerVersion('redis'));
const packages = await installPackages('connect-redis', 'benchmarks/sessions/package');
const redis = await startRedis();

async function start(side: Side, running: readonly Replica[]): Promise<Replica> {
  const ports = side === 'networkdb' ? running.map(({ gossipPort }) => gossipPort) : [redis.port];
  const args = [side, ports.join(), packages];
  const child = Child.node<never, Ports>(new URL('./replica.js', import.meta.url), args);
  return { child, ...(await child.next(undefined, LIMIT_MS)) };
}

function request(port: number, path: string, cookie: string) {
  return new Promise<{ role: string; cookie: string }>((resolve, reject) => {
    const signal = AbortSignal.timeout(LIMIT_MS);
    const options = { host: '127.0.0.1', port, path, headers: { cookie }, agent: false, signal };
    get(options, (response) => {
      let role = '';
      response.on('data', (chunk: Buffer) => (role += chunk.toString())).on('error', reject);
      response.on('end', () => {
        if (response.statusCode !== 200) reject(new Error(`status ${response.statusCode}`));
        else resolve({ role, cookie: response.headers['set-cookie']?.[0]?.split(';')[0] ?? '' });
      });
    }).on('error', reject);
  });
}

async function visit(number: number, replicas: readonly Replica[], outcome: Outcome) {
  const { faults, phase } = outcome;
  // The stride differs between visitors, so that some take two steps without meeting a frozen replica.
  let turn = number;
  const stride = (number >> 2) % 3;
  const nextPort = (step = stride): number => replicas[(turn += step) % replicas.length]!.port;
  const startedAt = performance.now();
  const { cookie } = await request(nextPort(), '/login', '');
  outcome.loginsMs[phase].push(performance.now() - startedAt);
  const ask = async (path: string, step?: number): Promise<string> =>
    (await request(nextPort(step), path, cookie)).role;
  if ((await ask('/')) !== 'user') return void (faults['missed logins'] += 1);
  await delay(THINK_MS);
  await Promise.all([ask('/slow-read', 1), ask('/change', 1)]);
  if ((await ask('/', 1)) !== 'admin') faults['undone changes'] += 1;
  await delay(THINK_MS);
  const beside = number % 2 === 0 ? 'read' : 'save';
  await Promise.all([ask(`/slow-${beside}`, 1), ask('/logout', 1)]);
  if ((await ask('/', 1)) !== 'nobody') faults[`undone logouts, beside a ${beside}`] += 1;
  outcome.finished += 1;
}

async function play(side: Side): Promise<Outcome> {
  const faults = Object.fromEntries(FAULTS.map((fault) => [fault, 0])) as Outcome['faults'];
  const loginsMs = { calm: [], deploy: [], kill: [], freeze: [] };
  const outcome: Outcome = { faults, loginsMs, phase: 'calm', finished: 0, dropped: 0 };
  const replicas: Replica[] = [];
  const add = async (): Promise<number> => replicas.push(await start(side, replicas));
  while (replicas.length < 3) await add();
  const visits: Promise<unknown>[] = [];
  const arrivals = setInterval(() => {
    visits.push(visit(visits.length, replicas, outcome).catch(() => (outcome.dropped += 1)));
  }, VISITOR_EVERY_MS);

  await delay(4_000);
  outcome.phase = 'deploy';
  for (let replaced = 0; replaced < 3; replaced += 1) {
    await add();
    await replicas.shift()!.child.stop();
    await delay(1_000);
  }
  outcome.phase = 'kill';
  replicas.shift()!.child.kill();
  await add();
  await delay(8_000);
  outcome.phase = 'freeze';
  replicas[0]!.child.kill('SIGSTOP');
  await delay(FREEZE_MS);
  replicas[0]!.child.kill('SIGCONT');
  await delay(3_000);

  clearInterval(arrivals);
  await Promise.all(visits);
  for (const { child } of replicas) child.kill();
  return outcome;
}

const outcomes = [await play(SIDES[0]), await play(SIDES[1])] as const;
redis.stop();

function row(name: string, figure: (outcome: Outcome) => number): void {
  console.log(`| ${name} | ${outcomes.map((one) => Math.round(figure(one))).join(' | ')} |`);
}

console.log(`| | ${SIDES.join(' | ')} |\n| --- | --: | --: |`);
row('visits', ({ finished }) => finished);
row('visits dropped for a failed request', ({ dropped }) => dropped);
for (const fault of FAULTS) row(fault, ({ faults }) => faults[fault]);
for (const phase of PHASES) {
  row(`median login, ${phase}, ms`, ({ loginsMs: { [phase]: times } }) => {
    return times.toSorted((a, b) => a - b)[times.length >> 1] ?? NaN;
  });
}
const isWorse = FAULTS.some((fault) => outcomes[0].faults[fault] > outcomes[1].faults[fault]);
process.exitCode = isWorse || outcomes[0].finished === 0 ? 1 : 0;
