import type { AddOnReport, NetworkDB } from '../../networkdb/index.ts';

/*
 * The answers of the routes `ready` and `serving`. Both are open to all, so they name no service.
 */

/**
 * The nodes whose route `serving` has answered 200. It then ignores the checks for good, because a database that all
 * replicas share would otherwise take all of them out at once.
 */
const served = new WeakSet<NetworkDB>();

/** Returns why the node is not ready, or null if it is. */
export function whyNotReady(db: NetworkDB): string | null {
  if (!db.node.isOpen) return 'the node is closed';
  if (db.localMember.state === 'left') return 'the node has left its cluster';
  const { membership, tables } = db.stats();
  if (Object.keys(tables.networks).length === 0 && membership.refusedBy.length > 0)
    return 'the seeds refuse this node';
  if (tables.startNetworks === null) return 'the node has joined no cluster or network yet';
  // A tenant that waits later must not take the others out of service.
  for (const name of tables.startNetworks) {
    const { joiningReason, standing } = tables.networks[name] ?? {};
    if (standing === 'left') return 'the node has left its cluster';
    if (standing === 'joining')
      return `the node is still joining ${name}, because ${joiningReason}`;
  }
  return null;
}

/** Returns why the node is not ready, or why its instances have not all served yet. Null if it may take traffic. */
export function whyNotServing(db: NetworkDB): string | null {
  const reason = whyNotReady(db) ?? (served.has(db) ? null : whyUnproven(db.node.reports()));
  if (reason === null) served.add(db);
  return reason;
}

function whyUnproven(reports: readonly AddOnReport[]): string | null {
  // Only the rows of this node's own instances have the result of a check.
  const own = reports.filter((row) => row.kind === 'instance' && 'health' in row);
  if (own.length === 0)
    return 'nothing is registered yet; for a program that registers nothing, probe ready instead';
  const unproven = own.filter((row) => !hasServed(row)).map((row) => String(row['state']));
  const state = unproven.find((it) => it !== 'withdrawn');
  if (state === undefined && unproven.length < own.length) return null;
  return `an instance has not served yet: ${state === 'listed' ? 'checking' : (state ?? 'withdrawn')}`;
}

function hasServed(instance: AddOnReport): boolean {
  return instance['hasServed'] === true;
}
