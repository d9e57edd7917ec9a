import type { KeptBytes } from '../../codec/index.ts';
import type { GossipError } from '../../runtime/index.ts';
import { ignoringRejections } from '../../runtime/index.ts';
import type { NetworkStates, PerNetwork } from '../network-states.ts';
import type { TableCodec } from '../replica/values/codecs.ts';
import { bytes, decodeKept, identityOf, runsHostCode } from '../replica/values/codecs.ts';

/*
 * Remembers the codecs with which the program has opened its lasting tables, so that an operator can ask whether it
 * could read a value.
 *
 * A program may read different keys of one table through different handles, and does not say which. So a value is
 * readable if some codec reads it, and so does every codec that reads the value which it replaces. Plain
 * `json()` and `utf8()` read any typo, so they vouch for a new key only if the table has no other codec.
 */

/** Why the program could not read a value. */
export interface Refusal {
  readonly error: GossipError;
  /** Whether the codec that refuses it reads the value that it would replace. */
  readonly replacesReadable: boolean;
}

interface Opened {
  readonly tables: Map<string, TableCodec<unknown>[]>;
  /** How many more codecs the tables may keep, beside the first and the latest of each. */
  spare: number;
}

/** The codecs of the lasting tables that this process has opened. */
export class TableCodecs {
  /** A handle works again after a rejoin, so a leave does not drop its codec. */
  readonly #opened: PerNetwork<Opened>;

  constructor(networks: NetworkStates) {
    this.#opened = networks.untilReaped((): Opened => ({ tables: new Map(), spare: SPARE_CODECS }));
  }

  add(network: string, table: string, codec: TableCodec<unknown>): void {
    // A program that takes bytes decodes them elsewhere, so its handle says nothing about a value.
    if (codec === bytes) return;
    const opened = this.#opened.of(network);
    const { tables } = opened;
    const known = tables.get(table);
    if (known === undefined) {
      if (tables.size < MAX_TABLES) tables.set(table, [codec]);
      return;
    }
    const identity = identityOf(codec);
    if (known.some((one) => identityOf(one) === identity)) return;
    // A program may build a schema for each read. Those must not push out the ones that it made at its start.
    if (known.length > 1) {
      if (known.length < MAX_CODECS && opened.spare > 0) opened.spare -= 1;
      else known.pop();
    }
    known.push(codec);
  }

  /** The tables of a network whose values this process can judge. */
  tables(network: string): string[] {
    return [...(this.#opened.get(network)?.tables.keys() ?? [])];
  }

  /** A table's codecs. There are none if this process has not opened it. */
  of(network: string, table: string): readonly TableCodec<unknown>[] {
    return this.#opened.get(network)?.tables.get(table) ?? [];
  }
}

/** Judges a value by the rule at the top of this file. It counts and reports nothing. @returns null if it is readable */
export function refusalOf(
  codecs: readonly TableCodec<unknown>[],
  value: KeptBytes,
  replaced?: KeptBytes,
): Refusal | null {
  const errors: GossipError[] = [];
  const needsSchema = replaced === undefined && codecs.some(runsHostCode);
  const judges = needsSchema ? codecs.filter(runsHostCode) : codecs;
  for (const codec of judges) {
    const error = errorOf(codec, value);
    if (error === null) continue;
    if (replaced !== undefined && errorOf(codec, replaced) === null)
      return { error, replacesReadable: true };
    errors.push(error);
  }
  if (errors.length < judges.length) return null;
  // A schema that names a field has accepted the value's type, so the value is probably meant for it.
  const error = errors.find(({ fields }) => fields['field'] !== undefined) ?? errors[0];
  return error === undefined ? null : { error, replacesReadable: false };
}

/** Says why a codec has refused a value. The message of the cause is not used, because it may quote the value. */
export function problemOf({ cause, message }: GossipError): string {
  const isNotJson = cause instanceof SyntaxError && cause.message.includes('JSON');
  return isNotJson ? 'the value is not valid JSON' : message;
}

function errorOf(codec: TableCodec<unknown>, value: KeptBytes): GossipError | null {
  try {
    // The program has not asked for this read, so it must not die of it.
    if (runsHostCode(codec)) ignoringRejections(() => decodeKept(codec, value));
    else decodeKept(codec, value);
    return null;
  } catch (error) {
    return error as GossipError;
  }
}

/** For each network. A schema can take much memory, and a program may have a table for each customer. */
const MAX_TABLES = 1_000;
const SPARE_CODECS = 256;
/** For each table. */
const MAX_CODECS = 32;
