import type { ChangeLine, EntriesHead } from '../../../networkdb/index.ts';
import { printable } from '../../../runtime/index.ts';
import type { Received } from '../../survey/index.ts';
import { collect } from '../../survey/index.ts';
import type { Command, CommandContext } from '../command.ts';
import type { Cluster } from '../connect.ts';
import type { Holder } from '../holders.ts';
import { findOnNetwork, valueShown } from '../holders.ts';
import { jsonText, tellNotes } from '../output.ts';
import { CHECK_MS, readChanges } from '../read-changes.ts';
import { isExpected, retryThroughRestart } from '../retry.ts';
import { ClusterWatch, noSuccessor } from '../watch-all.ts';

/** `networkdb watch`: prints the current entries, then every change until interrupted. */
export const watch: Command = {
  summary: 'prints the current entries, then every change',
  words: '[NETWORK [TABLE]]',
  wordCount: [0, 2],
  details:
    'Without a name it shows all networks that have a member, also those that appear later.\nIf its member stops, it carries on with another: it prints = and then all entries again.\nThe line "= NETWORK" means the same for one network.',
  run: async (context) => {
    const cluster = await context.session();
    const [network, table] = context.options.words;
    if (network === undefined)
      return new ClusterWatch(context, cluster, (line) => print(context, line)).run();
    // A watch of a network that has members ends with the last of them.
    const member = await findOnNetwork(cluster, network, table).catch(() => null);
    const scope = { network, table, withKept: member === null };
    let holder = member ?? (await findOnNetwork(cluster, network, table, true));
    for (;;) {
      await follow(context, cluster, holder, scope);
      const former = holder.name;
      holder = await nextHolder(cluster, scope, former);
      tellNotes(context.terminal, [
        former === holder.name
          ? `the connection to ${former} ended; watching there again`
          : `the watch at ${former} has ended; watching at ${holder.name}`,
      ]);
      await print(context, { change: 'resync' });
    }
  },
};

interface Scope {
  readonly network: string;
  readonly table: string | undefined;
  /** Whether a keeper will do. */
  readonly withKept: boolean;
}

/** Prints changes until the member goes away or leaves the network. @throws GossipError if it refuses */
async function follow(
  context: CommandContext,
  cluster: Cluster,
  { name, via }: Holder,
  about: Scope,
): Promise<void> {
  const { client } = cluster;
  const over = new AbortController();
  const hasLeft = async (): Promise<boolean> => {
    const query = { ...about, ask: 'entries', table: '', limit: 0 };
    const [line] = await collect<EntriesHead>(client.ask(via, query, CHECK_MS)).catch(() => []);
    return line?.isHere === false;
  };
  // A member that has stopped is noticed by `readChanges`.
  const lookForSplit = (): Promise<void> =>
    context.clusterView.lookForSplit(name).catch(() => undefined);
  const keepLooking = async (): Promise<void> => {
    for (;;) {
      await client.pause(GLANCE_MS);
      if (over.signal.aborted) return;
      await lookForSplit();
    }
  };
  await lookForSplit();
  keepLooking().catch(() => over.abort());
  const onChange = (line: Received<ChangeLine>): Promise<void> => print(context, line);
  await readChanges(cluster, { via }, { about: { ...about }, over, onChange, isUseless: hasLeft });
}

/** Looks for another member for a while, since a deploy may be under way. */
async function nextHolder(cluster: Cluster, scope: Scope, former: string): Promise<Holder> {
  const { client, surveyor } = cluster;
  await client.pause(PAUSE_MS);
  try {
    return await retryThroughRestart(client, async () => {
      const [list] = (await surveyor.lists()).lists;
      const session = { ...cluster, ...(list && { seed: list.from, nodes: list.nodes }) };
      return findOnNetwork(session, scope.network, scope.table, scope.withKept);
    });
  } catch (error) {
    if (!isExpected(error)) throw error;
    throw noSuccessor(former);
  }
}

function print(
  { options, clusterView, terminal }: CommandContext,
  line: Received<ChangeLine>,
): Promise<void> {
  if (options.isJson) return terminal.write(`${jsonText(clusterView.marked(line))}\n`);
  const { change, network, table, key, owner, value } = line;
  const place = [network, table, key].map((name) => printable(textOf(name))).join(' ');
  const mark = MARKS.get(change) ?? '?';
  const shown = value === null ? '' : printable(valueShown(value));
  const text = `${mark} ${place}  ${printable(textOf(owner))}  ${shown}`;
  const width = terminal.columns ?? Infinity;
  return terminal.write(
    `${text.length > width ? `${text.slice(0, width - 1)}…` : text.trimEnd()}\n`,
  );
}

function textOf(value: unknown): string {
  return typeof value === 'string' ? value : '';
}

const MARKS = new Map<unknown, string>([
  ['create', '+'],
  ['update', '~'],
  ['delete', '-'],
  ['resync', '='],
  ['resyncNetwork', '='],
]);
/** Keeps a member that ends every watch at once from causing a busy loop. */
const PAUSE_MS = 250;
const GLANCE_MS = 10_000;
