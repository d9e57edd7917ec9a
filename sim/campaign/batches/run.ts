import { BATCH_TABLE, RECORD_MS } from '../../../src/networkdb/store/batches.ts';
import type { Program } from '../../../testkit/released-program.ts';
import { TABLES_FILE } from '../run/disk.ts';
import { runEpisodes } from '../run/episodic.ts';
import { programsOf } from '../run/mixes.ts';
import type { Outcome, RunOptions } from '../run/outcome.ts';
import type { Plan } from '../run/settings.ts';
import { planIn, PLANS, secretOf, shareOf } from './changes.ts';
import type { Machine, View } from './cluster.ts';
import { Cluster } from './cluster.ts';
import { heal, playStep } from './steps.ts';

/** Allows for the two minutes in which a join waits for silent holders, and stays below a batch's ten. */
const RECOVERY_MS = 240_000;
const PURGE_MS = 120_000;

/** Runs a plan with batches. `cluster.ts` has the promises that it checks. */
export async function runBatches({ settings, steps }: Plan, o: RunOptions): Promise<Outcome> {
  const { seed, duplicateRate, jitterMs, latencyMs, lossRate, reapEntryMs, reorderRate } = settings;
  const programs = await programsOf(settings);
  const today = programs.at(-1) as Program;
  const network = { duplicateRate, jitterMs, latencyMs, lossRate, reorderRate, reorderMs: 40 };
  return runEpisodes(
    {
      simulation: { seed, network },
      reapEntryMs,
      cast: (world) => new Cluster(world, settings, programs),
      async live(cluster) {
        const { traits, world } = cluster;
        // Half of the mixed runs begin after the upgrade, so that a rollback meets records.
        const first = seed % 2 === 0 ? today : undefined;
        for (let at = 0; at < settings.nodes; at += 1)
          await cluster.start(cluster.addMachine(at === 0 || !traits.hasKeepers), first);
        await world.sleep(2_000);
        for (const step of steps) await playStep(cluster, step);
        const writtenAt = world.now;
        await recover(cluster, today);
        await admitJoiner(cluster, today);
        if (traits.outlastsRecords) await outlastRecords(cluster, writtenAt);
      },
    },
    o,
  );
}

/** Ends all faults but the wrong clocks, and waits until the members agree. */
async function recover(cluster: Cluster, today: Program): Promise<void> {
  const { machines, world } = cluster;
  await heal(cluster, machines[0] as Machine);
  for (const machine of machines.filter(({ isFull }) => isFull)) {
    const { tables } = machine.node?.db.stats() ?? {};
    if ((tables?.counters['tables.dropped.limit'] ?? 0) > 0) cluster.count('batches: full members');
    await world.sleep(5_000);
    machine.view = null;
    await machine.node?.close();
    cluster.ended(machine, true);
    machine.isFull = false;
    await cluster.start(machine, today);
  }
  for (const { node } of machines)
    if ((node?.db.stats().tables.kept.networks ?? 0) > 0) cluster.count('batches: keepers');
  const problem = (): string | undefined =>
    cluster.views.map((view) => faultOf(cluster, view)).find((it) => it !== undefined);
  // Copies that only a keeper or a file has take a moment to arrive, even if the members agree before.
  await world.sleep(5_000);
  for (let ms = 0; ms < RECOVERY_MS && problem() !== undefined; ms += 2_000) {
    await world.sleep(2_000);
    cluster.inspectAll();
  }
  cluster.check('kept', problem() === undefined, String(problem()));
}

async function admitJoiner(cluster: Cluster, today: Program): Promise<void> {
  const machine = cluster.addMachine(false);
  await cluster.start(machine, today);
  const fault = lossAt(cluster, await cluster.join(machine, true, true));
  cluster.check('kept', fault === undefined, `as a ready joiner, ${fault}`);
}

async function outlastRecords(cluster: Cluster, writtenAt: number): Promise<void> {
  const { tenants, world } = cluster;
  await world.sleep(writtenAt + RECORD_MS + 1_000 - world.now);
  for (const { machine, node } of cluster.views) {
    const use = node.db.stats().tables.limits.maxBatchBytes;
    cluster.check('ended', use === undefined, `${machine.name} has ${use?.used} bytes of records`);
  }
  await world.sleep(PURGE_MS);
  const revoked = [...tenants.values()].filter(({ revocation }) => Boolean(revocation?.size));
  for (const { machine } of cluster.views.filter(({ hasBatches }) => hasBatches)) {
    const text = machine.disk?.get(TABLES_FILE) ?? '';
    const secrets = revoked.map(secretOf).flatMap((it) => [it, Buffer.from(it).toString('hex')]);
    const found = secrets.find((secret) => text.includes(secret));
    cluster.check('ended', found === undefined, `the file of ${machine.name} has "${found}"`);
    // The value of a stub begins with these bytes.
    const lines = text.split('\n').filter((it) => it.includes(JSON.stringify(BATCH_TABLE)));
    const hasRecord = lines.some((line) => !line.includes('{"hex":"ff01'));
    cluster.check('ended', !hasRecord, `the file of ${machine.name} has a record`);
  }
  cluster.count('batches: runs that outlast their records');
  cluster.inspectAll();
  for (const view of cluster.views) {
    const fault = faultOf(cluster, view);
    cluster.check('kept', fault === undefined, `after the records have ended, ${fault}`);
  }
}

/** Describes what a member lacks, or where it differs from the first. */
function faultOf(cluster: Cluster, view: View): string | undefined {
  const stateOf = ({ tables }: View): string[] => [
    ...PLANS.map((plan) => `${plan} as ${JSON.stringify(planIn(tables, plan))}`),
    ...cluster.tenants
      .values()
      .map((it) => `${shareOf(tables, it)} of ${it.name}, secret ${tables.secrets.has(it.name)}`),
  ];
  const first = cluster.views[0] as View;
  const theirs = stateOf(first);
  const other = stateOf(view).find((it, at) => it !== theirs[at]);
  const difference = other && `${view.machine.name} has ${other}, unlike ${first.machine.name}`;
  return lossAt(cluster, view) ?? difference;
}

/** Describes a confirmed change that a member lacks. */
function lossAt({ tenants }: Cluster, { machine: { name }, tables }: View): string | undefined {
  for (const tenant of tenants.values()) {
    const share = shareOf(tables, tenant);
    if (tenant.copies.size > 0 && share !== 'all')
      return `${name} has ${share} of ${tenant.name}, which was confirmed`;
    if (Boolean(tenant.revocation?.size) && tables.secrets.has(tenant.name))
      return `${name} has the secret of ${tenant.name}, whose delete was confirmed`;
  }
  return undefined;
}
