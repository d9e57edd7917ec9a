import { randomBytes } from 'node:crypto';

import {
  everyone,
  hearsUnder,
  holdsKeys,
  holdsPidOf,
  onlyFailed,
  seesAlive,
  seesPeers,
  tellsTruth,
} from './checks.ts';
import { DATASET_MIN_ENTRIES } from './dataset.ts';
import { breakCanary, CANARY, STABLE, usersAreSplit } from './incident.ts';
import { cutPower } from './power-cut.ts';
import { SERVICE } from './processes/messages.ts';
import { USERS } from './request-load.ts';
import { allAnswer, backendsOf, GATEWAY, listsBackends, startRequests } from './requests.ts';
import { seconds } from './screen/frame.ts';
import type { Scene } from './scene.ts';
import { agree, close, compare, fingerprintOf, publish, start, writesGoOn } from './scene.ts';

/**
 * The stages of the demo. Each acts and waits for the expected result. Most then compare every entry on every live
 * member with the ledger.
 */

/** One part of the demo. */
export interface Stage {
  readonly title: string;
  /** The name under which its requests are counted, if the client sends any. */
  readonly countsAs?: string;
  /** @returns a one-line outcome to display */
  readonly run: (scene: Scene) => Promise<string>;
}

const NAMES = ['m1', 'm2', 'm3', 'm4', 'm5'] as const;
const SEED = 'm1';
const PUBLISHER = 'm2';
/** Includes the victim, so that it owns more than its endpoint record when it is killed. */
const WRITERS = ['m3', 'm4'] as const;
const VICTIM = 'm4';
const LEAVER = 'm5';
const SLEEPER = 'm3';

/** The demo, in order. */
export const STAGES: readonly Stage[] = [
  { title: `start ${NAMES.length} processes and form one encrypted cluster`, run: form },
  {
    title: `four backends register as "${SERVICE}", and the gateway ${GATEWAY} sends them GETs`,
    countsAs: 'registered',
    run: register,
  },
  {
    title: `share a table, and rotate the key while ${WRITERS.join(' and ')} write`,
    countsAs: 'rotated',
    run: shareAndRotate,
  },
  { title: `freeze ${SLEEPER}, and wake it again`, countsAs: 'frozen', run: freezeOne },
  { title: `kill ${VICTIM} with SIGKILL`, countsAs: 'killed', run: killOne },
  {
    title: `replace ${LEAVER} with a canary: a setting gives a new ${VICTIM} ${CANARY.percent} % of the users`,
    countsAs: 'replaced',
    run: deployCanary,
  },
  {
    title: 'the canary starts to answer 503: find it, and roll back',
    countsAs: 'broken',
    run: (scene) => breakCanary(scene, VICTIM),
  },
  { title: 'confirm writes, kill all members at once, and start them again', run: cutPower },
  { title: 'shut down the members', run: closeAll },
];

async function form(scene: Scene): Promise<string> {
  const { orchestra, expectations, measured } = scene;
  const startedAt = performance.now();
  const starts = NAMES.map((name) => start(scene, orchestra.launch(name), 0));
  await expectations.within('five processes listen on loopback', 110_000, Promise.all(starts));
  measured.times.startedMs = performance.now() - startedAt;
  const target = `127.0.0.1:${orchestra.member(SEED).port}`;
  const joinedAt = performance.now();
  const joins = NAMES.filter((name) => name !== SEED).map((name) =>
    orchestra.member(name).ask('join', { targets: [target] }),
  );
  await expectations.within('four of them join the first', 60_000, Promise.all(joins));
  measured.times.formedMs = await expectations.until({
    // If gossip misses a member, the next push/pull (every 15 s) repairs that.
    name: 'every member sees five alive',
    deadlineMs: 60_000,
    since: joinedAt,
    check: seesAlive(orchestra, NAMES.length),
  });
  await expectations.within('all join the network', 60_000, orchestra.askAll('enter', null));
  await expectations.until({
    name: 'every member sees five on the network',
    deadlineMs: 60_000,
    check: seesPeers(orchestra, NAMES.length),
  });
  await expectations.until({
    name: 'every member sees the other four using the same key',
    deadlineMs: 60_000,
    check: hearsUnder(orchestra, fingerprintOf(scene)),
  });
  const processes = orchestra.all().map(({ name, pid }) => `${name} ${pid}`);
  return `cluster formed in ${secondsOf(measured.times.formedMs)}; pids ${processes.join(', ')}`;
}

async function register(scene: Scene): Promise<string> {
  await publishEndpoints(scene);
  const url = await scene.orchestra.member(GATEWAY).ask('openGateway', null);
  const since = performance.now();
  await Promise.all(backendsOf(scene).map((backend) => backend.ask('serve', { version: STABLE })));
  const listedMs = await listsBackends(scene, since);
  startRequests(scene, url);
  await allAnswer(scene);
  return `${GATEWAY} found all four in ${seconds(listedMs)}`;
}

async function publishEndpoints(scene: Scene): Promise<void> {
  const { orchestra, measured } = scene;
  const since = performance.now();
  await Promise.all(orchestra.live().map((member) => publish(scene, member, 'publishEndpoint')));
  measured.times.endpointsConvergedMs = await agree(scene, {
    name: 'every member has all five endpoint records',
    deadlineMs: 60_000,
    since,
  });
  scene.expectations.verify('the endpoint records are correct', tellsTruth(orchestra));
}

async function shareAndRotate(scene: Scene): Promise<string> {
  const { ledger, measured } = scene;
  await publishDataset(scene);
  await rotateKey(scene);
  const { datasetConvergedMs, rotationMs } = measured.times;
  const shared = `${ledger.sizeOf('dataset')} records shared in ${secondsOf(datasetConvergedMs)}`;
  return `${shared}; key rotated in ${secondsOf(rotationMs)}; no write lost`;
}

async function publishDataset(scene: Scene): Promise<void> {
  const { orchestra, ledger, expectations, measured } = scene;
  const since = performance.now();
  const published = publish(scene, orchestra.member(PUBLISHER), 'publishDataset');
  await expectations.within('the data set is written', 60_000, published);
  measured.times.datasetConvergedMs = await agree(scene, {
    name: `every member has the data set of ${ledger.sizeOf('dataset')} records`,
    deadlineMs: 210_000,
    since,
  });
  expectations.verify(`the data set has at least ${DATASET_MIN_ENTRIES} records`, () => {
    const size = ledger.sizeOf('dataset');
    return size >= DATASET_MIN_ENTRIES ? null : `it has ${size}`;
  });
  await compare(scene, 'published');
}

async function rotateKey(scene: Scene): Promise<void> {
  const { orchestra, expectations, measured } = scene;
  const writers = WRITERS.map((name) => orchestra.member(name));
  await Promise.all(writers.map((writer) => writer.ask('startWrites', null)));
  await writesGoOn(scene, WRITERS, 'writes are running before the rotation');
  const next = new Uint8Array(randomBytes(32));
  const old = fingerprintOf(scene);
  const since = performance.now();
  await orchestra.askAll('key', { step: 'add', key: next });
  await expectations.until({
    name: 'every member has both the old and the new key',
    deadlineMs: 60_000,
    check: everyone(orchestra, ({ keys }) =>
      keys.length === 2 ? null : `has ${keys.length} keys`,
    ),
  });
  await writesGoOn(scene, WRITERS, 'writes continue with both keys installed');
  await orchestra.askAll('key', { step: 'use', key: next });
  await orchestra.refresh();
  const fresh = fingerprintOf(scene);
  expectations.verify('every member encrypts with the new key', holdsKeys(orchestra, [fresh, old]));
  await writesGoOn(scene, WRITERS, 'writes continue with the new key');
  await expectations.until({
    name: 'no member uses the old key any more',
    deadlineMs: 60_000,
    check: hearsUnder(orchestra, fresh),
  });
  await orchestra.askAll('key', { step: 'remove', key: scene.key });
  scene.key = next;
  measured.times.rotationMs = await expectations.until({
    name: 'the old key is gone from every member',
    deadlineMs: 60_000,
    since,
    check: holdsKeys(orchestra, [fresh]),
  });
  await writesGoOn(scene, WRITERS, 'writes continue without the old key');
  for (const writer of writers) {
    const written = await writer.ask('stopWrites', null);
    scene.ledger.record(writer.name, written);
    measured.writesUnderRotation += written.length;
  }
  await agree(scene, {
    name: `every member has the result of ${measured.writesUnderRotation} writes made during the rotation`,
    deadlineMs: 60_000,
  });
  expectations.verify('no member was declared failed', onlyFailed(orchestra, []));
  await compare(scene, 'rotated');
  await allAnswer(scene);
}

async function freezeOne(scene: Scene): Promise<string> {
  const { orchestra, expectations } = scene;
  let unlistedMs = 0;
  await orchestra.member(SLEEPER).freezeDuring(async () => {
    unlistedMs = await listsBackends(scene, performance.now());
    // It stays frozen meanwhile, so a request that it holds must move to another backend, or fail.
    const settled = orchestra.client.settle();
    await expectations.within(`no request waits for ${SLEEPER}`, 60_000, settled);
    await allAnswer(scene);
  });
  await listsBackends(scene, performance.now());
  await allAnswer(scene);
  await agree(scene, { name: 'all five members agree on every entry', deadlineMs: 110_000 });
  await expectations.until({
    name: `every member sees ${SLEEPER} alive again`,
    deadlineMs: 60_000,
    check: seesAlive(orchestra, NAMES.length),
  });
  scene.recoveredAt = performance.now();
  // On a busy machine, the freeze can last long enough to count as a failure.
  expectations.verify('no healthy member was declared failed', onlyFailed(orchestra, [SLEEPER]));
  await compare(scene, 'frozen');
  return `${GATEWAY} unlisted it in ${seconds(unlistedMs)}, and the others took over until it woke`;
}

async function killOne(scene: Scene): Promise<string> {
  const { orchestra, ledger, expectations, measured } = scene;
  const victim = orchestra.member(VICTIM);
  const killedAt = performance.now();
  victim.state = 'killed';
  victim.kill();
  ledger.forget(VICTIM);
  const unlistedMs = await listsBackends(scene, killedAt);

  const sightings = (): ReadonlyMap<string, number> =>
    orchestra.firstSightings('fail', VICTIM, killedAt);
  await expectations.until({
    name: `the other four detect that ${VICTIM} has failed`,
    deadlineMs: 60_000,
    since: killedAt,
    check: everyone(orchestra, (_snapshot, name) =>
      sightings().has(name) ? null : `has not noticed`,
    ),
  });
  measured.times.detectedMs = Math.max(...sightings().values()) - killedAt;
  measured.times.vanishedMs = await agree(scene, {
    name: `the entries of ${VICTIM} are gone from the other four`,
    deadlineMs: 60_000,
    since: killedAt,
  });
  expectations.verify(
    'no other member was declared failed',
    onlyFailed(orchestra, [VICTIM], scene.recoveredAt),
  );
  await compare(scene, 'killed');
  await allAnswer(scene);
  return `${GATEWAY} unlisted it in ${seconds(unlistedMs)}; all knew of the failure in ${secondsOf(measured.times.detectedMs)}`;
}

async function deployCanary(scene: Scene): Promise<string> {
  const { orchestra } = scene;
  // The share comes first, or the canary would get as many requests as any other backend.
  await orchestra.member(GATEWAY).ask('setCanary', CANARY);
  await restartOne(scene);
  await orchestra.member(VICTIM).ask('serve', { version: CANARY.version });
  await allAnswer(scene);
  await leaveOne(scene);
  await listsBackends(scene, performance.now());
  const users = await usersAreSplit(scene);
  return `${users} of ${USERS.length} users get ${CANARY.version} from ${VICTIM}; ${LEAVER} withdrew and left`;
}

async function restartOne(scene: Scene): Promise<void> {
  const { orchestra, expectations, measured } = scene;
  const { port } = orchestra.member(VICTIM);
  const targets = orchestra.live().map((member) => `127.0.0.1:${member.port}`);
  const since = performance.now();
  const member = orchestra.launch(VICTIM);
  // Another process may have taken the port. Fall back to any free one.
  const started = start(scene, member, port).catch(() => start(scene, member, 0));
  await expectations.within(`${VICTIM} listens again`, 60_000, started);
  const joined = member.ask('join', { targets });
  await expectations.within(`${VICTIM} joins again, with the new key`, 60_000, joined);
  await expectations.until({
    name: `every member sees five alive again`,
    deadlineMs: 60_000,
    since,
    check: seesAlive(orchestra, NAMES.length),
  });
  const entered = member.ask('enter', null);
  await expectations.within(`${VICTIM} joins the network again`, 60_000, entered);
  await publish(scene, member, 'publishEndpoint');
  await expectations.until({
    name: `every member has the new endpoint record of ${VICTIM}`,
    deadlineMs: 60_000,
    since,
    check: holdsPidOf(orchestra, VICTIM),
  });
  measured.times.returnedMs = await agree(scene, {
    name: `all five members, including ${VICTIM}, agree on every entry`,
    deadlineMs: 110_000,
    since,
  });
  expectations.verify('the endpoint records are correct again', tellsTruth(orchestra));
  expectations.verify('the new key is the only one', holdsKeys(orchestra, [fingerprintOf(scene)]));
  await compare(scene, 'returned');
}

async function leaveOne(scene: Scene): Promise<void> {
  const { orchestra, ledger, expectations, measured } = scene;
  const leaver = orchestra.member(LEAVER);
  await expectations.within(`${LEAVER} withdraws`, 60_000, leaver.ask('withdraw', null));
  const since = performance.now();
  leaver.state = 'leaving';
  ledger.forget(LEAVER);
  await expectations.within(
    `${LEAVER} announces that it is leaving`,
    60_000,
    leaver.ask('leave', null),
  );
  await expectations.until({
    name: `the other four know that ${LEAVER} has left`,
    deadlineMs: 60_000,
    since,
    check: everyone(orchestra, (_snapshot, name) =>
      orchestra.firstSightings('leave', LEAVER, since).has(name) ? null : 'has not seen the leave',
    ),
  });
  measured.times.leftMs = await agree(scene, {
    name: `the entries of ${LEAVER} are gone from the other four`,
    deadlineMs: 60_000,
    since,
  });
  await expectations.within(`the process of ${LEAVER} exits on its own`, 60_000, close(leaver));
  leaver.state = 'left';
  await expectations.until({
    name: 'every member sees four alive',
    deadlineMs: 60_000,
    check: seesAlive(orchestra, NAMES.length - 1),
  });
  expectations.verify(
    `only ${VICTIM} was declared failed`,
    onlyFailed(orchestra, [VICTIM], scene.recoveredAt),
  );
  await compare(scene, 'left');
}

async function closeAll(scene: Scene): Promise<string> {
  const { orchestra, expectations } = scene;
  const closed = Promise.all(orchestra.live().map((member) => close(member)));
  await expectations.within('the processes exit on their own', 60_000, closed);
  return 'every process exited cleanly';
}

function secondsOf(ms: number | null): string {
  return seconds(ms ?? 0);
}
