import type { FlushResult } from '../../../src/index.ts';
import type { Step } from '../run/script.ts';
import type { Tenant } from './changes.ts';
import { changePlan, createTenant, PLANS, shareOf } from './changes.ts';
import type { Cluster, Machine, View } from './cluster.ts';
import { expecting, FEW_TOMBSTONES } from './cluster.ts';
import type { Event } from './plan.ts';
import { EVENTS } from './plan.ts';

/** The entries in each of a tenant's tables, and their bytes. They fit a packet, an item of a link, or neither. */
const SHAPES = [
  [1, 10],
  [1, 10],
  [2, 900],
  [20, 10],
  [1, 10],
  [2, 10],
  [3, 8_000],
] as const;

/** How long the batches travel before the event. A disk saves unflushed changes after half a second. */
const LEADS_MS = [0, 2, 10, 50, 510];
const MAX_MACHINES = 5;
const FLUSH_MS = 4_000;

/** Begins some batches, and does one thing while they are on their way. @throws BrokenPromise */
export async function playStep(cluster: Cluster, step: Step): Promise<void> {
  const { machines, world } = cluster;
  const event = EVENTS[step.other] as Event;
  const chosen = machines[step.node % machines.length] as Machine;
  world.note(`step ${step.id}: ${event}, ${chosen.name}`);
  // The machine that the event strikes writes too, so that it dies with its batches half sent.
  for (const view of cluster.views)
    if (view === chosen.view || cluster.below(2) === 0) write(cluster, view);
  const leadMs = cluster.oneOf(LEADS_MS);
  await world.sleep(leadMs + cluster.below(1 + Math.min(leadMs, 40)));
  cluster.inspectAll();
  await ACTS[event](cluster, chosen);
  await world.sleep(step.ms);
  cluster.inspectAll();
}

function write(cluster: Cluster, view: View): void {
  const { hasBatches, machine, network, tables } = view;
  const together = (run: () => void): void => (hasBatches ? network.batch(run) : run());
  const [size, valueBytes] = cluster.oneOf(SHAPES);
  const name = `tenant-${cluster.tenants.size}`;
  const tenant: Tenant = { name, size, copies: new Set(), revocation: null };
  cluster.tenants.set(name, tenant);
  const value = cluster.below(4) === 0 ? null : name;
  together(() => changePlan(tables, cluster.oneOf(PLANS), value));
  together(() => createTenant(tables, tenant, valueBytes));
  cluster.count('batches: written', hasBatches ? 2 : 0);
  if (cluster.below(3) === 0) return;
  // A flush of one table confirms a whole batch. Plain writes, as beside 3.0, need a flush of all.
  const names = cluster.promisesWhole && cluster.below(2) === 0 ? ['keys'] : undefined;
  const witnesses = new Set(cluster.views);
  confirm(cluster, view, names, tenant.copies, ({ holders }) => {
    for (const { machine: holder, tables: theirs } of cluster.views.filter((it) =>
      witnesses.has(it),
    )) {
      if (holders.includes(holder.name) && shareOf(theirs, tenant) !== 'all')
        cluster.report('held', `${machine.name} lists ${holder.name}, which lacks ${name}`);
    }
  });
}

/** Flushes in the background, and notes which machines have the writes. */
function confirm(
  cluster: Cluster,
  view: View,
  tables: readonly string[] | undefined,
  copies: Set<string>,
  check?: (result: FlushResult) => void,
): void {
  const before = new Map(cluster.machines.map(({ name, node }) => [name, node]));
  const done = (result: FlushResult): void => {
    cluster.count('batches: confirmed flushes');
    check?.(result);
    const { hasFiles } = cluster.traits;
    for (const { name, node } of cluster.machines) {
      const isRunning = node !== null && node === before.get(name);
      const isListed = (hasFiles ? result.saved : result.holders).includes(name);
      if (isListed && (hasFiles || isRunning)) copies.add(name);
    }
  };
  const ends = ['ERR_TIMEOUT', 'ERR_CLOSED', 'ERR_NETWORK_NOT_JOINED', 'ERR_FILE'];
  view.network.flush({ timeoutMs: FLUSH_MS, tables }).then(done, expecting(...ends));
}

function kill(cluster: Cluster, machine: Machine): void {
  machine.node?.crash();
  // A kill leaves unsynced text for a later power cut.
  if (cluster.below(3) > 0) machine.disk?.cutPower();
  cluster.ended(machine, true);
}

/** Whether an orderly end may lose entries all the same, because no member with room is sure to be in reach. */
function isRisky(cluster: Cluster, machine: Machine): boolean {
  const { cutOff, machines, traits } = cluster;
  const knows = (it: Machine): boolean =>
    it !== machine && machine.node?.db.member(it.name)?.state === 'alive';
  return cutOff.length > 0 || traits.hasFullMember || !machines.some(knows);
}

const ACTS: Record<Event, (cluster: Cluster, machine: Machine) => Promise<void> | void> = {
  nothing: () => undefined,

  async kill(cluster, machine) {
    cluster.count('batches: kills');
    kill(cluster, machine);
    await cluster.world.sleep(cluster.oneOf([0, 300, 8_000]));
    await cluster.start(machine);
  },

  async blackout(cluster) {
    if (!cluster.traits.hasFiles) return;
    cluster.count('batches: blackouts');
    const waiting = [...cluster.machines];
    for (const machine of waiting) kill(cluster, machine);
    while (waiting.length > 0)
      await cluster.start(waiting.splice(cluster.below(waiting.length), 1)[0] as Machine);
  },

  async stop(cluster, machine) {
    cluster.count('batches: stops');
    const isLost = isRisky(cluster, machine);
    machine.view = null;
    await machine.node?.stop().catch(expecting('ERR_TIMEOUT'));
    cluster.ended(machine, isLost);
    await cluster.start(machine);
  },

  async leave(cluster, machine) {
    const { view } = machine;
    if (view === null || isRisky(cluster, machine)) return;
    cluster.count('batches: leaves');
    machine.view = null;
    view.network.leave();
    await cluster.world.sleep(cluster.oneOf([1_000, 5_000]));
    await cluster.join(machine, view.hasBatches);
  },

  async join(cluster) {
    if (cluster.machines.length === MAX_MACHINES) return;
    cluster.count('batches: joins');
    await cluster.start(cluster.addMachine(true));
  },

  partition(cluster, machine) {
    cluster.count('batches: partitions');
    cluster.cutOff = [...new Set([machine, cluster.oneOf(cluster.machines)])];
    // Without TCP, repairs bring the small writes of a batch, but not a large record.
    const mode = cluster.oneOf(['all', 'streams'] as const);
    cluster.world.partition([cluster.cutOff.map(({ host }) => host)], mode);
  },

  async heal(cluster) {
    cluster.cutOff = [];
    cluster.world.heal();
    for (const machine of cluster.machines) await cluster.introduce(machine);
  },

  freeze(cluster, machine) {
    machine.node?.pause(cluster.oneOf([200, 3_000]));
  },

  clock(cluster, machine) {
    machine.dateOffsetMs = cluster.drawDateOffsetMs();
    machine.node?.setDateOffset(machine.dateOffsetMs);
    if (machine.dateOffsetMs !== 0) cluster.count('batches: clocks set wrong');
  },

  /** Deletes secrets singly, and then so much else that their tombstones are due for eviction. */
  async revoke(cluster, machine) {
    const view = machine.view ?? cluster.views[0];
    if (view === undefined) return;
    for (const name of [...view.tables.secrets.keys({ limit: 3 })]) {
      const tenant = cluster.tenants.get(name) as Tenant;
      view.tables.secrets.delete(name);
      cluster.count('batches: revoked secrets');
      confirm(cluster, view, undefined, (tenant.revocation ??= new Set()));
    }
    await cluster.world.sleep(200);
    for (let at = 0; at < 2 * FEW_TOMBSTONES; at += 1)
      view.tables.secrets.delete(`nobody ${cluster.world.now} ${at}`);
  },
};

export const { heal } = ACTS;
