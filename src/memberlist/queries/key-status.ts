import type { AskContext } from './ask-member.ts';
import { askMember } from './ask-member.ts';
import type { StatusHead } from './lines.ts';
import { reportOf } from '../key-state/outgoing.ts';
import type { Uses } from '../member-context.ts';
import type { MemberRecord } from '../members/member.ts';
import { isMember } from '../members/member.ts';
import type { KeysContext } from '../keys/key-manager.ts';
import type { KeyStatus } from '../keys/keyring-api.ts';

/** Asks all members what they do with a key. Only their answers travel, and no key. */
export async function keyStatus(
  context: AskContext & KeysContext & Uses<'table'>,
  fingerprint: string,
): Promise<KeyStatus> {
  const { majority, store } = context.keyManager;
  const found: Record<keyof KeyStatus, string[]> = {
    using: [],
    accepting: [],
    lacking: [],
    silent: majority.absent(),
  };
  const listOf = ({ admits, keys }: Report): keyof KeyStatus => {
    const at = keys.findIndex((key) => key.fingerprint === fingerprint);
    return at === 0 ? 'using' : at > 0 || admits.includes(fingerprint) ? 'accepting' : 'lacking';
  };
  const ask = async ({ address, isLocal }: MemberRecord): Promise<keyof KeyStatus> => {
    if (isLocal) return listOf({ ...reportOf(store.keys), keys: store.keys.ring });
    const lines = askMember(context, address, { ask: 'status' }, ANSWER_MS, { signal: undefined });
    for await (const head of lines) return listOf(head as StatusHead);
    return 'silent';
  };
  const open = context.table.all().filter(isMember);
  const work = async (): Promise<void> => {
    for (let record = open.pop(); record !== undefined; record = open.pop())
      found[await ask(record).catch(() => 'silent' as const)].push(record.name);
  };
  await Promise.all(Array.from({ length: AT_ONCE }, work));
  context.queries.stopped.throwIfAborted();
  for (const names of Object.values(found)) names.sort();
  return Object.freeze(found);
}

interface Report {
  readonly admits: readonly string[];
  readonly keys: readonly { readonly fingerprint: string }[];
}

const ANSWER_MS = 3000;
const AT_ONCE = 32;
