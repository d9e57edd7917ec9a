import type { KeeperLine } from '../../networkdb/index.ts';
import type { Answered, Status, Survey } from '../survey/index.ts';
import { answeredOf, collect, field, mapSome, queryNotes } from '../survey/index.ts';
import type { Cluster } from './connect.ts';

/*
 * A network without members has keepers, through which commands read and write. A status cannot list thousands of
 * those. So a command asks for the ones that it needs, and adds them to its survey as if they were members.
 */

type Client = Cluster['client'];

/** What the members say of the networks that have no ready member. */
export interface Keeping {
  /** The survey, in which keepers are on the networks that have no member. */
  readonly survey: Survey;
  /** By network without a live holder: a failed member that held its entries. */
  readonly silent: ReadonlyMap<string, string>;
  /** The networks that have a keeper with a whole copy. */
  readonly whole: ReadonlySet<string>;
  /** Those that have one that is up to date. */
  readonly live: ReadonlySet<string>;
  /** Those whose only copies are from tables files that may be old. */
  readonly ofOldFiles: readonly string[];
}

/** Asks all members about the networks on which none is ready. */
export async function findKeepers(
  client: Client,
  survey: Survey,
  networks: Iterable<string>,
): Promise<Keeping> {
  const answered = answeredOf(survey);
  const rows = answered.flatMap(({ status }) => status.networks);
  const joined = new Set(rows.map(({ network }) => network));
  const ready = new Set(
    rows.flatMap(({ network, standing }) => (standing === 'joining' ? [] : network)),
  );
  const wanted = new Set([...networks].filter((it) => !ready.has(it)));
  const [only] = wanted.size === 1 ? wanted : [];
  const query = { ask: 'keepers', ...(only !== undefined && { network: only }) };
  const answers = await mapSome(wanted.size === 0 ? [] : answered, WIDTH, async ({ name, via }) => {
    const lines = await collect<KeeperLine>(client.ask(via, query)).catch(() => []);
    return lines
      .map(readLine)
      .flatMap((line) => (wanted.has(line.network) ? { ...line, name } : []));
  });
  const lines = answers.flat();
  const silent = new Map(
    lines.flatMap(({ holder, network }) => (holder === null ? [] : [[network, holder] as const])),
  );
  const having = (states: readonly unknown[]): Set<string> =>
    new Set(lines.flatMap(({ keeps, network }) => (states.includes(keeps) ? network : [])));
  const live = having(['live']);
  const added = lines.flatMap(({ entries, keeps, name, network }) => {
    if (keeps === null || joined.has(network)) return [];
    const isReady = keeps === 'live' || (keeps !== 'fetching' && !silent.has(network));
    return { name, row: rowOf(network, entries, isReady) };
  });
  return {
    survey: withRows(survey, added),
    silent,
    whole: having(['live', 'unwitnessed', 'old']),
    live,
    ofOldFiles: [
      ...new Set(
        lines.flatMap(({ isOldFile, network }) =>
          isOldFile === true && !live.has(network) ? network : [],
        ),
      ),
    ].sort(),
  };
}

/**
 * Gives each network that has no holder, live or silent, a keeper into which its backup can be written. While a member
 * does not answer, any network may have a silent holder.
 */
export async function startKeepers(
  client: Client,
  { silent, survey, whole }: Keeping,
  networks: Iterable<string>,
): Promise<Survey> {
  const answered = answeredOf(survey);
  const held = new Set(
    answered.flatMap(({ status }) => status.networks.map(({ network }) => network)),
  );
  const able = answered.filter(({ isDraining, status }) => !isDraining && !status.hasLeft);
  const open = [...networks].filter((it) => !held.has(it) && !silent.has(it) && !whole.has(it));
  const start = async ([at, network]: [number, string]): Promise<Added[]> => {
    const turn = at % Math.max(1, able.length);
    for (const { name, via } of [...able.slice(turn), ...able.slice(0, turn)].slice(0, MAX_ASKED)) {
      const lines = await collect(client.ask(via, { ask: 'restore', network })).catch(() => []);
      if (lines.length > 0) return [{ name, row: rowOf(network, 0, false) }];
    }
    return [];
  };
  const isSure = queryNotes(survey.members).length === 0 && survey.groups.length <= 1;
  return withRows(survey, (await mapSome(isSure ? [...open.entries()] : [], WIDTH, start)).flat());
}

interface Added {
  readonly name: Answered['name'];
  readonly row: Status['networks'][number];
}

/** A keeper cannot know which tables hide their keys, so all do. */
function rowOf(network: string, entries: number, isReady: boolean): Added['row'] {
  return {
    network,
    entries,
    sum: null,
    isSynced: true,
    standing: isReady ? 'ready' : 'joining',
    joiningReason: null,
    joiningMs: null,
    joiningWayOut: null,
    secretTables: null,
    plainTables: [],
  };
}

function withRows(survey: Survey, added: readonly Added[]): Survey {
  if (added.length === 0) return survey;
  const byMember = Map.groupBy(added, ({ name }) => name);
  const members = survey.members.map((one) => {
    const rows = byMember.get(one.name)?.map(({ row }) => row) ?? [];
    return one.status === null
      ? one
      : { ...one, status: { ...one.status, networks: [...one.status.networks, ...rows] } };
  });
  return { ...survey, members };
}

const readLine = field.shape<{
  network: string;
  keeps: string | null;
  entries: number;
  holder: string | null;
  isOldFile: boolean | null;
}>({
  network: field.text,
  keeps: field.optional(field.text),
  entries: field.number,
  holder: field.optional(field.text),
  isOldFile: field.optional(field.flag),
});

const WIDTH = 16;
const MAX_ASKED = 6;
