import type { ChangeLine, EntriesHead } from '../../../networkdb/index.ts';
import { GossipError, printable } from '../../../runtime/index.ts';
import type { Received } from '../../survey/index.ts';
import { collect } from '../../survey/index.ts';
import type { Command, CommandContext } from '../command.ts';
import type { Cluster } from '../connect.ts';
import { EXIT, Failure } from '../failure.ts';
import type { Holder } from '../holders.ts';
import { findOnNetwork, holdersOf, valueShown } from '../holders.ts';
import { jsonText, tellNotes } from '../output.ts';
import { isExpected, retryThroughRestart } from '../retry.ts';

/** `networkdb watch`: prints the current entries, then every change until interrupted. */
export const watch: Command = {
  summary: 'prints the current entries, then every change',
  words: '[NETWORK [TABLE]]',
  wordCount: [0, 2],
  details:
    'If its member stops, it carries on with another: it prints = and then all entries again.',
  run: async (context) => {
    const cluster = await context.session();
    const [network, table] = context.options.words;
    let holder = await holderFor(cluster, { network, table });
    for (;;) {
      await follow(context, cluster, holder, { network, table });
      const former = holder.name;
      holder = await nextHolder(cluster, { network, table }, former);
      tellNotes(context.terminal, [
        former === holder.name
          ? `the connection to ${former} ended; watching there again`
          : `${former} has stopped; watching at ${holder.name}`,
      ]);
      await print(context, { change: 'resync' });
    }
  },
};

type Scope = Readonly<Record<'network' | 'table', string | undefined>>;

function holderFor(session: Cluster, { network, table }: Scope): Promise<Holder> | Holder {
  return network === undefined
    ? (holdersOf(session)[0] as Holder)
    : findOnNetwork(session, network, table);
}

/** Prints changes until the member goes away or leaves the network. @throws GossipError if it refuses */
async function follow(
  context: CommandContext,
  { client }: Cluster,
  { name, via }: Holder,
  about: Scope,
): Promise<void> {
  const over = new AbortController();
  const hasLeft = async (): Promise<boolean> => {
    if (about.network === undefined) return false;
    const query = { ask: 'entries', network: about.network, table: '', limit: 0 };
    const [line] = await collect<EntriesHead>(client.ask(via, query, CHECK_MS)).catch(() => []);
    return line?.isHere === false;
  };
  // A machine that vanishes closes no connection, and a quiet table sends nothing.
  const guard = async (): Promise<void> => {
    for (let misses = 0; misses < MAX_MISSES;) {
      await client.pause(CHECK_MS);
      if (over.signal.aborted) return;
      const outcome = await client.streamPing({ name: '', address: via }, CHECK_MS);
      misses = outcome === 'answered' ? 0 : misses + 1;
      if (misses === 0 && (await hasLeft())) break;
    }
    over.abort();
  };
  // A member that has stopped is the guard's business.
  const lookForSplit = (): Promise<void> => context.sight.lookForSplit(name).catch(() => undefined);
  const keepLooking = async (): Promise<void> => {
    for (;;) {
      await client.pause(GLANCE_MS);
      if (over.signal.aborted) return;
      await lookForSplit();
    }
  };
  await lookForSplit();
  for (const task of [guard, keepLooking]) task().catch(() => over.abort());
  try {
    const changes = client.ask(via, { ask: 'watch', ...about }, null, { signal: over.signal });
    for await (const line of changes) await print(context, line);
  } catch (error) {
    if (!(error instanceof GossipError) || error.message.includes('refuses to answer')) throw error;
  } finally {
    over.abort();
  }
}

/** Looks for another member for a while, since a deploy may be under way. */
async function nextHolder(cluster: Cluster, scope: Scope, former: string): Promise<Holder> {
  const { client, surveyor } = cluster;
  await client.pause(PAUSE_MS);
  try {
    return await retryThroughRestart(client, async () => {
      const [list] = (await surveyor.lists()).lists;
      return holderFor({ ...cluster, ...(list && { seed: list.from, nodes: list.nodes }) }, scope);
    });
  } catch (error) {
    if (!isExpected(error)) throw error;
    throw new Failure(EXIT.noAnswer, `${former} has ended the watch, and no other member takes it`);
  }
}

function print(
  { options, sight, terminal }: CommandContext,
  line: Received<ChangeLine>,
): Promise<void> {
  if (options.isJson) return terminal.write(`${jsonText(sight.marked(line))}\n`);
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
]);
const CHECK_MS = 3_000;
const MAX_MISSES = 2;
/** Keeps a member that ends every watch at once from causing a busy loop. */
const PAUSE_MS = 250;
const GLANCE_MS = 10_000;
