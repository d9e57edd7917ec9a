import type { EntryAddress } from '../../../src/networkdb/index.ts';
import type { Fleet, Vessel } from './fleet.ts';
import type { Allowed, Seen } from './model.ts';

/**
 * Compares reads with the model and with the entries that the checkers saw stored. They must agree once the cluster has
 * converged. A member must always read its own writes, regardless of faults.
 */

type TableName = Pick<EntryAddress, 'network' | 'table'>;

/** Returns one line for each incorrect read. */
export function readProblems(fleet: Fleet): readonly string[] {
  const { vessels, networkNames, tableNames } = fleet;
  const problems = [...ownProblems(fleet)];
  for (const network of networkNames) {
    const on = vessels.filter(({ networks }) => networks.has(network));
    const names = on.map(({ node }) => node.name);
    for (const { node } of vessels) {
      const peers = node.db.peers(network).map(({ name }) => name);
      problems.push(...differences(`${node.name} sees on ${network}`, peers, names));
    }
    for (const table of tableNames) {
      const allowed = new Map(fleet.model.allowed(network, table));
      for (const vessel of on) {
        problems.push(...tableProblems(fleet, vessel, { network, table }, allowed));
      }
    }
  }
  return problems;
}

/** Returns one line for each write that its own writer cannot read. */
export function ownProblems(fleet: Fleet): readonly string[] {
  return fleet.vessels.flatMap((vessel) =>
    [...fleet.model.standingOf(vessel.node)].flatMap(([{ network, table, key }, write]) => {
      const held = fleet.table(vessel, network, table)?.get(key);
      const isRight = held === (write.isDeleted ? undefined : write.value);
      return isRight ? [] : [`${vessel.node.name} lost its own ${network}/${table}/${key}`];
    }),
  );
}

function tableProblems(
  fleet: Fleet,
  vessel: Vessel,
  { network, table }: TableName,
  allowed: ReadonlyMap<string, Allowed>,
): readonly string[] {
  const { node, folds } = vessel;
  const entries = fleet.table(vessel, network, table)?.entries();
  if (entries === undefined)
    return [`${node.name} is still waiting for its first sync of ${network}`];
  const read = new Map([...entries].map((entry) => [entry.key, entry]));
  const lines = [...read.values()].map(lineOf);
  const where = `${node.name} reads from ${network}/${table}`;
  fleet.count('tables read');
  const problems = [
    ...modelProblems(where, read, allowed),
    ...differences(where, lines, storedLines(fleet, vessel, { network, table })),
  ];
  const fold = folds.get(JSON.stringify([network, table]));
  if (fold === undefined) return problems;
  fleet.count('watches compared');
  const told = [...fold.entries].map(([key, value]) => `${key} ${value}`);
  const values = [...read.values()].map(({ key, value }) => `${key} ${value}`);
  const watch = `the watch of ${node.name} on ${network}/${table} reports`;
  return [
    ...problems,
    ...fold.faults.map((fault) => `${watch} ${fault}`),
    ...differences(watch, told, values),
  ];
}

/** Reads that the model does not allow. */
function modelProblems(
  where: string,
  read: ReadonlyMap<string, Seen>,
  allowed: ReadonlyMap<string, Allowed>,
): readonly string[] {
  return [...new Set([...read.keys(), ...allowed.keys()])].flatMap((key) => {
    const is = textOf(read.get(key) ?? null);
    const should = (allowed.get(key) ?? [null]).map(textOf);
    return should.includes(is)
      ? []
      : [`${where} ${key} ${short(is)}, but the model expects ${should.map(short).join(' or ')}`];
  });
}

/** The entries that the checkers saw stored. */
function storedLines(fleet: Fleet, { node }: Vessel, at: TableName): readonly string[] {
  const { checks } = fleet.world;
  const stored = checks?.tables.seenBy(checks.lifeOf(node.db), at.network).values() ?? [];
  const text = new TextDecoder();
  return [...stored]
    .filter(({ table }) => table === at.table)
    .map((entry) => lineOf({ ...entry, value: text.decode(entry.value) }));
}

function differences(
  what: string,
  is: readonly string[],
  should: readonly string[],
): readonly string[] {
  const [left, right] = [[...is].sort(), [...should].sort()];
  if (left.join('\n') === right.join('\n')) return [];
  const list = (lines: readonly string[]): string => lines.map(short).join(', ');
  return [`${what} [${list(left)}], expected [${list(right)}]`];
}

function lineOf(entry: Seen & { readonly key: string }): string {
  return `${entry.key} ${textOf(entry)}`;
}

function textOf(seen: Seen | null): string {
  return seen === null ? 'nothing' : `of ${seen.owner}: ${seen.value}`;
}

function short(text: string): string {
  return text.slice(0, 40);
}
