import { execFileSync } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';

import { losing } from '../../sim/framework/loss.ts';
import { json, NetworkDB } from '../../src/index.ts';
import { simulate } from '../../src/simulator/index.ts';
import { check } from '../framework/bench.ts';

/* One program of flushes and calls among three members, on a kernel that drops packets and in the simulator. */

const MEMBERS = 3;
const SETTLE_MS = 3_000;
const PAUSE_MS = 10;
const CONFIG = { encryption: { keys: ['5a'.repeat(32)] } };

/** How long each flush and each call took, in milliseconds. */
export interface Waits {
  readonly flush: readonly number[];
  readonly call: readonly number[];
}

/** What differs between the kernel and the simulator. */
interface Host {
  now(): number;
  sleep(ms: number): Promise<unknown>;
  beginLoss(): void;
}

/** Call this only inside a network namespace of its own, because it drops a share of all packets there. */
export async function onKernel(percent: number, rounds: number): Promise<Waits> {
  const nft = (input: string): void => void execFileSync('nft', ['-f', '-'], { input });
  const rule = `type filter hook input priority 0; numgen random mod 100 < ${percent} drop;`;
  const options = { ...CONFIG, bindAddress: '127.0.0.1', bindPort: 0 };
  const members = await Promise.all(
    Array.from({ length: MEMBERS }, () => NetworkDB.create(options)),
  );
  try {
    const seeds = members.slice(0, 1).map(({ localMember }) => `127.0.0.1:${localMember.port}`);
    for (const member of members.slice(1)) await member.join(seeds);
    return await play(members, rounds, {
      now: () => performance.now(),
      sleep,
      beginLoss: () => nft(`table ip loss { chain input { ${rule} }; }`),
    });
  } finally {
    nft('add table ip loss; delete table ip loss');
    await Promise.all(members.map((member) => member.close()));
  }
}

export async function inSimulator(percent: number, rounds: number, seed: number): Promise<Waits> {
  const options = { seed, nodes: MEMBERS, config: CONFIG, network: { latencyMs: 0.2 } };
  const { value } = await simulate(options, (world) => {
    const members = world.nodes.map(({ db }) => db);
    return play(members, rounds, {
      now: () => world.now,
      sleep: (ms) => world.sleep(ms),
      beginLoss: () => world.setLinks(losing(percent / 100)),
    });
  });
  return value;
}

async function play(members: readonly NetworkDB[], rounds: number, host: Host): Promise<Waits> {
  const [client, server] = await Promise.all(members.map((member) => member.joinNetwork('n')));
  if (client === undefined || server === undefined) throw new Error('too few members');
  server.service('double', json<number>()).serve((n) => 2 * n);
  const [table, double] = [client.table('t', json<number>()), client.service('double', json())];
  await host.sleep(SETTLE_MS);
  host.beginLoss();
  const [flush, call]: [number[], number[]] = [[], []];
  for (let round = 0; round < rounds; round += 1) {
    const writtenAt = host.now();
    table.set('round', round);
    await client.flush();
    const calledAt = host.now();
    check((await double.call(server.node.name, round)) === 2 * round, 'the answer of a call');
    flush.push(calledAt - writtenAt);
    call.push(host.now() - calledAt);
    await host.sleep(PAUSE_MS);
  }
  return { flush, call };
}
