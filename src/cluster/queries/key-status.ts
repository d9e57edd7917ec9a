import { mapSome, sample } from '../../runtime/index.ts';
import { reportOf } from '../key-state/outgoing.ts';
import { namesOf } from '../key-state/state.ts';
import type { KeysContext } from '../keys/key-manager.ts';
import type { KeyStatus } from '../keys/keyring-api.ts';
import type { MajorityContext } from '../keys/majority.ts';
import type { MemberRecord, Uses } from '../../memberlist/index.ts';
import { isLivePeer, isMember } from '../../memberlist/index.ts';
import type { AskContext } from './ask-member.ts';
import { askMember } from './ask-member.ts';
import type { StatusHead } from './lines.ts';

type Context = AskContext & KeysContext & MajorityContext & Uses<'ports' | 'table'>;

/** What a member says about its keys, and about the members that may run behind a partition. */
interface Report
  extends
    Pick<StatusHead, 'added' | 'admits'>,
    Partial<Pick<StatusHead, 'absent' | 'isOutnumbered'>> {
  /** The fingerprints of its keyring. */
  readonly ring: readonly string[];
}

/** Asks all members what they do with a key. Only their answers travel, and no key. */
export async function keyStatus(context: Context, fingerprint: string): Promise<KeyStatus> {
  const reports = await reportsOf(context, context.table.all().filter(isMember));
  context.queries.stopped.throwIfAborted();
  const named = (list: keyof KeyStatus): string[] =>
    [...reports].flatMap(([name, it]) => (listOf(it, fingerprint) === list ? name : [])).sort();
  const [using, accepting, lacking] = [named('using'), named('accepting'), named('lacking')];
  const silent = [...new Set([...named('silent'), ...absentIn(context, reports)])].sort();
  return Object.freeze({ using, accepting, lacking, silent });
}

function listOf(report: Report | null, fingerprint: string): keyof KeyStatus {
  if (report === null) return 'silent';
  if (report.ring[0] === fingerprint) return 'using';
  return [...report.ring, ...report.admits].includes(fingerprint) ? 'accepting' : 'lacking';
}

/** Asks all members for the keys that a change has added, and finds those that every member who answers has. */
export async function addedKeys(context: Context): Promise<Record<'byAll' | 'bySome', string[]>> {
  const answers = await reportsOf(context, context.table.all().filter(isMember));
  const reports = [...answers.values()].filter((report) => report !== null);
  const bySome = [...new Set(reports.flatMap(({ added }) => added))];
  const byAll = bySome.filter((it) => reports.every(({ admits }) => admits.includes(it)));
  return { byAll, bySome };
}

/**
 * Asks a few members what a member that has joined during a partition cannot know: who may run behind it, and whether
 * they see no majority (`doubters`). `silent` names them all if none has answered.
 */
export async function askWitnesses(
  context: Context,
): Promise<Record<'absent' | 'doubters' | 'silent', string[]>> {
  const peers = context.table.all().filter(isLivePeer);
  const reports = await reportsOf(context, sample(context.ports.random, peers, WITNESSES));
  const doubters = [...reports].flatMap(([name, it]) => (it?.isOutnumbered === true ? name : []));
  const silent = [...reports.values()].some((it) => it !== null) ? [] : [...reports.keys()].sort();
  return { absent: absentIn(context, reports), doubters: doubters.sort(), silent };
}

function absentIn({ absent, table }: Context, reports: Map<string, Report | null>): string[] {
  const told = [...reports.values()].flatMap((report) => report?.absent ?? []);
  const members = new Set(table.all().flatMap((record) => (isMember(record) ? record.name : [])));
  return [...absent.names(), ...told].filter((name) => !members.has(name));
}

/** By name; null for a member that gives no valid answer in time. */
async function reportsOf(context: Context, members: readonly MemberRecord[]) {
  const { keys: ours } = context.keyManager.store;
  const ask = async ({ address, isLocal }: MemberRecord): Promise<Report | null> => {
    if (isLocal) return { ...reportOf(ours), ring: namesOf(ours.ring) };
    const lines = askMember(context, address, { ask: 'status' }, ANSWER_MS, { signal: undefined });
    for await (const head of lines) {
      const { absent, added, admits, isOutnumbered, keys } = head as StatusHead;
      // A malformed answer throws here.
      const ring = keys.map(({ fingerprint }) => fingerprint);
      const away = absent.slice(0, MAX_ABSENT).map(String);
      return { absent: away, added: [...added], admits: [...admits], isOutnumbered, ring };
    }
    return null;
  };
  const reports = await mapSome(members, AT_ONCE, async (it) => ask(it).catch(() => null));
  return new Map(members.map(({ name }, at) => [name, reports[at] ?? null]));
}

export const ANSWER_MS = 3000;
const AT_ONCE = 32;
const WITNESSES = 8;
const MAX_ABSENT = 1000;
