import assert from 'node:assert/strict';

import { kubectl } from '../sandbox/control-plane.ts';
import { pods } from './shop.ts';

/** Reads and replaces the plan of each tenant that its arguments name, and ends. It runs on both releases. */
const JOB = `
  import { joinCluster, utf8 } from 'networkdb';
  const [plan, ...tenants] = process.argv.slice(1);
  const { db } = await joinCluster('jobs', { timeoutMs: 60_000 });
  const found = await Promise.all(tenants.map(async (tenant) => {
    const network = await db.joinNetwork(tenant, { timeoutMs: 60_000 });
    const settings = network.table('settings', utf8(), { lifetime: 'network' });
    const before = settings.get('plan') ?? null;
    settings.set('plan', plan);
    await network.flush();
    return before;
  }));
  await db.stop();
  console.log('found', JSON.stringify(found));`;

/** Networks without a member, whose lasting entries the service's pods keep. */
export class IdleTenants {
  readonly #plans = new Map<string, string | null>(
    Array.from({ length: 20 }, (_, at) => [`tenant-${at}`, null]),
  );

  /** Has a job of the pods' release assert that the first tenants have their last plan, and give them a new one. */
  async visit(plan: string, count = this.#plans.size): Promise<void> {
    const visited = [...this.#plans].slice(0, count);
    const tenants = visited.map(([tenant]) => tenant);
    const [pod] = await pods();
    const node = ['env', '-u', 'NETWORKDB_TABLES_FILE', 'node', '--input-type=module', '-e', JOB];
    const output = await kubectl('exec', pod!.metadata.name, '--', ...node, plan, ...tenants);
    assert.deepEqual(
      JSON.parse(/^found (.*)$/m.exec(output)![1]!),
      visited.map(([, last]) => last),
    );
    for (const tenant of tenants) this.#plans.set(tenant, plan);
  }
}
