import { fromDigits } from '../../codec/index.ts';
import type { AnswerLine, Query } from '../../memberlist/index.ts';
import { GossipError, StateError, utf8 } from '../../runtime/index.ts';
import type { Uses } from '../context.ts';
import { valueText } from '../file/tables-file-text.ts';
import type { Network } from '../network.ts';
import type { EntryAddress } from '../store/entry.ts';
import { checkName } from '../store/names.ts';
import { spaceOf } from '../store/spaces.ts';
import { readBytes } from '../watch/change.ts';
import type { Writer } from '../writer.ts';
import { walk } from './walk.ts';

/*
 * Changes lasting entries for an operator. The body of the query `write` has one line per change:
 *
 *   {"table":"flags","key":"checkout","value":"true"}      a value is text or {"hex":"…"}; null deletes
 *
 * All lines are checked before the first is written, and with `isDryRun` none is. The answer has one
 * line per change, or a single line that names the first bad one.
 */

/** What changes need of a node. */
export interface ChangeParts {
  readonly state: Uses<
    'attachments' | 'clock' | 'life' | 'localName' | 'logger' | 'options' | 'store'
  >;
  readonly writer: Writer;
}

interface Change {
  readonly address: EntryAddress;
  readonly value: Uint8Array | null;
}

/** Answers `write`. */
export async function writeLines(
  parts: ChangeParts,
  { network, isDryRun, wantsOld }: Query,
  body: readonly AnswerLine[],
  signal: AbortSignal,
): Promise<AnswerLine[]> {
  const { state } = parts;
  const pace = { clock: state.clock, signal };
  state.life.assertWritable();
  state.attachments.requireJoined(String(network));
  const changes: Change[] = [];
  try {
    await walk(pace, body, (line) => changes.push(readChange(parts, String(network), line)) > 0);
  } catch (error) {
    if (!(error instanceof GossipError)) throw error;
    return [{ bad: changes.length, problem: error.message }];
  }
  const lines: AnswerLine[] = [];
  await walk(pace, changes, (change) => {
    const { address, value } = change;
    const held = state.store.visible(address.network, address.table, address.key);
    const old = held === undefined ? null : valueText(readBytes(held) as Uint8Array);
    const isSame = JSON.stringify(old) === JSON.stringify(value === null ? null : valueText(value));
    if (isDryRun !== true && !isSame) apply(parts, change);
    const done = isSame ? 'same' : value === null ? 'delete' : old === null ? 'create' : 'update';
    return lines.push(wantsOld === true ? { done, old } : { done }) > 0;
  });
  if (isDryRun !== true) {
    state.logger.info({ network, changes: changes.length }, 'tables: an operator changed entries');
  }
  return lines;
}

/** Answers `flush` with the members that hold this node's writes, itself included, and those that do not. */
export async function flushLines(
  network: Network | undefined,
  signal: AbortSignal,
): Promise<AnswerLine[]> {
  if (network === undefined) throw new StateError('ERR_NETWORK_NOT_JOINED', 'it left the network');
  try {
    const { holders, missing } = await network.flush({ signal, timeoutMs: FLUSH_MS });
    return [{ holders: holders.length + 1, missing }];
  } catch (error) {
    if (!(error instanceof GossipError) || error.code !== 'ERR_TIMEOUT') throw error;
    const { holders, missing } = error.fields as { holders: string[]; missing: string[] };
    return [{ holders: holders.length + 1, missing }];
  }
}

function apply({ writer }: ChangeParts, { address, value }: Change): void {
  if (value === null) writer.delete(address);
  else writer.set(address, value);
}

/** @throws StateError if the writer would refuse the change */
function readChange({ state, writer }: ChangeParts, network: string, line: AnswerLine): Change {
  const { table, key } = line as { table: string; key: string };
  checkName('table', table, state.options.allowSlash);
  checkName('key', key, state.options.allowSlash);
  if (state.store.visibleCount(spaceOf(network, 'owner'), table) > 0) {
    const text = `the entries of the table ${JSON.stringify(table)} belong to the members that wrote them; only lasting tables can be changed`;
    throw new StateError('ERR_TABLE_LIFETIME', text);
  }
  const address = { network: spaceOf(network, 'network'), table, key };
  const value = line['value'] === null ? null : bytesOf(line['value']);
  if (value !== null) writer.checkSize(address, value);
  return { address, value };
}

function bytesOf(value: unknown): Uint8Array {
  if (typeof value === 'string' && value.isWellFormed()) return utf8(value);
  const { hex } = (value ?? {}) as { hex?: unknown };
  const bytes = typeof hex === 'string' ? fromDigits(hex.toLowerCase(), 'hex') : null;
  if (bytes !== null) return bytes;
  throw new StateError('ERR_ARGUMENT_INVALID', 'the value must be text, or {"hex":"…"} for bytes');
}

const FLUSH_MS = 20_000;
