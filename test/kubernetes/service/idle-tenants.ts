import assert from 'node:assert/strict';

import { kubectl } from '../sandbox/control-plane.ts';
import type { Pod } from './shop.ts';
import { pods } from './shop.ts';

/** Reads and replaces the plan of each tenant that its arguments name, and ends. It runs on both releases. */
const JOB = `
  import { joinCluster, utf8 } from 'networkdb';
  const [plan, ...tenants] = process.argv.slice(1);
  const { db } = await joinCluster('jobs', { timeoutMs: 60_000 });
  const holders = [];
  const found = await Promise.all(tenants.map(async (tenant) => {
    const network = await db.joinNetwork(tenant, { timeoutMs: 60_000 });
    const settings = network.table('settings', utf8(), { lifetime: 'network' });
    const before = settings.get('plan') ?? null;
    settings.set('plan', plan);
    holders.push((await network.flush()).holders);
    return before;
  }));
  await db.stop();
  console.log('holders', JSON.stringify(holders));
  console.log('found', JSON.stringify(found));`;

/** Networks without a member, whose lasting entries the service's pods keep. */
export class IdleTenants {
  readonly #plans = new Map<string, string | null>(
    Array.from({ length: 20 }, (_, at) => [`tenant-${at}`, null]),
  );

  /**
   * Has a job of the pods' release assert that the first tenants have their last plan, and give them a new one.
   *
   * @param inside - the pod in which the job runs, by default the first
   * @returns the holders of each flush
   */
  async visit(plan: string, count = this.#plans.size, inside?: Pod): Promise<string[][]> {
    const visited = [...this.#plans].slice(0, count);
    const tenants = visited.map(([tenant]) => tenant);
    const pod = inside ?? (await pods())[0];
    const node = ['env', '-u', 'NETWORKDB_TABLES_FILE', 'node', '--input-type=module', '-e', JOB];
    const output = await kubectl('exec', pod!.metadata.name, '--', ...node, plan, ...tenants);
    assert.deepEqual(
      JSON.parse(/^found (.*)$/m.exec(output)![1]!),
      visited.map(([, last]) => last),
    );
    for (const tenant of tenants) this.#plans.set(tenant, plan);
    return JSON.parse(/^holders (.*)$/m.exec(output)![1]!) as string[][];
  }
}
