import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';

import { Child } from '../../testkit/child.ts';
import type { Machine } from '../../testkit/system/namespaces.ts';
import { createMachines } from '../../testkit/system/namespaces.ts';

/*
 * A service of flags on three machines of their own. Clients toggle flags while one replica is frozen or cut off, and
 * each flag must end with the value of its last confirmed PUT.
 */

const LIMIT_MS = 120_000;
const CURL = ['curl', '--silent', '--noproxy', '*'];

/** Writes as the guide advises: `set()`, and then `flush()`. */
export const FLAG_SERVICE = `
import { createServer } from 'node:http';
import { text } from 'node:stream/consumers';
import { joinCluster, utf8 } from 'networkdb';

const { network } = await joinCluster('shop');
const flags = network.table('flags', utf8(), { lifetime: 'network' });
createServer(async (request, response) => {
  const { method, url = '' } = request;
  if (method === 'GET') return response.end(flags.get(url) + '\\n');
  try {
    flags.set(url, await text(request));
    const { holders } = await network.flush({ timeoutMs: 2_000 });
    response.end('saved here and on ' + holders.length + ' other replicas');
  } catch (error) {
    response.end('not confirmed: ' + error);
  }
}).listen(3000, () => console.log('ready on port 3000'));
`;

/** A flag for each sequence of three values: from the sick replica, from a healthy one, and from the sick one again. */
const SEQUENCES = Array.from({ length: 8 }, (_, bits) =>
  [4, 2, 1].map((bit) => (bits & bit ? 'on' : 'off')),
);

class Replica {
  readonly machine: Machine;
  readonly process: Child;

  constructor(machine: Machine, cwd: string, env: Record<string, string>) {
    this.machine = machine;
    this.process = new Child(machine.inside([process.execPath, 'main.mjs']), { cwd, env });
  }

  /** Starts a PUT from the replica's own machine, which reaches it in a partition too. */
  put(flag: string, value: string): Child {
    return new Child(this.machine.inside([...CURL, '-v', '-X', 'PUT', '-d', value, urlOf(flag)]));
  }

  async get(flags: readonly string[]): Promise<string[]> {
    const curl = new Child(this.machine.inside([...CURL, ...flags.map(urlOf)]));
    await curl.ended(LIMIT_MS);
    return curl.output.trim().split('\n');
  }

  /** Waits until it confirms a write with exactly this many others. */
  async confirmsWith(others: number): Promise<void> {
    const endsAt = Date.now() + LIMIT_MS;
    while ((await holdersOf(this.put('probe', String(Date.now())))) !== others) {
      assert.ok(Date.now() < endsAt, `no write had ${others} holders:\n${this.process.tail()}`);
      await sleep(250);
    }
  }
}

/** @param folder - has `FLAG_SERVICE` as `main.mjs`, and the package. @returns how many PUTs were confirmed */
export async function toggleFlags(folder: string): Promise<number> {
  const undos: (() => unknown)[] = [];
  try {
    const machines = createMachines({ defer: (undo) => undos.unshift(undo) }, 3);
    const env = {
      CLUSTER_KEYS: randomBytes(32).toString('hex'),
      NETWORKDB_SEEDS: machines.map(({ host }) => host).join(),
    };
    const [a, b, c] = machines.map((it) => new Replica(it, folder, env)) as [
      Replica,
      Replica,
      Replica,
    ];
    for (const { process } of [a, b, c]) undos.unshift(() => process.stop('SIGKILL'));
    for (const { process } of [a, b, c]) await process.prints(/ready on port/, LIMIT_MS);
    const results = [
      await toggleThrough('freeze', [a, b, c]),
      await toggleThrough('partition', [b, c, a]),
    ];
    assert.deepEqual(
      results.flatMap(({ lost }) => lost),
      [],
    );
    return results.reduce((sum, { confirmed }) => sum + confirmed, 0);
  } finally {
    for (const undo of undos) await undo();
  }
}

async function toggleThrough(
  fault: 'freeze' | 'partition',
  replicas: readonly [Replica, Replica, Replica],
): Promise<{ confirmed: number; lost: string[] }> {
  const [sick, healthy] = replicas;
  const flags = SEQUENCES.map((values) => [fault, ...values].join('.'));
  /** For each flag: the value of its last confirmed PUT, and those of later PUTs. */
  const allowed = flags.map((): string[] => []);
  let confirmed = 0;
  const putAll = async (replica: Replica, turn: number, whenSent?: () => void): Promise<void> => {
    const puts = flags.map((flag, at) => replica.put(flag, SEQUENCES[at]![turn]!));
    await Promise.all(puts.map((put) => put.prints(/^> PUT/m, LIMIT_MS)));
    whenSent?.();
    for (const [at, put] of puts.entries()) {
      if ((await holdersOf(put)) !== null) {
        allowed[at] = [];
        confirmed += 1;
      }
      allowed[at]!.push(SEQUENCES[at]![turn]!);
    }
  };

  for (const replica of replicas) await replica.confirmsWith(2);
  await putAll(sick, 0);
  if (fault === 'freeze') sick.process.kill('SIGSTOP');
  else sick.machine.unplug();
  await healthy.confirmsWith(1);
  await putAll(healthy, 1);
  if (fault === 'freeze') await putAll(sick, 2, () => sick.process.kill('SIGCONT'));
  else {
    await sick.confirmsWith(0);
    await putAll(sick, 2);
    sick.machine.plugIn();
  }

  // A flush covers all earlier writes of its replica, so afterwards the values are final.
  for (const replica of replicas) await replica.confirmsWith(2);
  const [values = [], ...others] = await Promise.all(replicas.map((replica) => replica.get(flags)));
  assert.deepEqual(others, [values, values]);
  return { confirmed, lost: flags.filter((_, at) => !allowed[at]!.includes(values[at]!)) };
}

function urlOf(flag: string): string {
  return `http://127.0.0.1:3000/${flag}`;
}

/** How many other replicas hold a PUT, or null if it was not confirmed. */
async function holdersOf(put: Child): Promise<number | null> {
  await put.ended(LIMIT_MS);
  const match = /saved here and on (\d) other/.exec(put.output);
  return match && Number(match[1]);
}
