import type { NumberedEntry } from '../../../networkdb/index.ts';
import { compactOf } from '../../../networkdb/index.ts';
import { counted } from '../../survey/index.ts';
import type { Actor } from '../actors.ts';
import type { Backup, Tally } from './backup.ts';
import { isPadded, tallied } from './backup.ts';
import type { CommandContext } from '../command.ts';
import { EXIT, Failure } from '../failure.ts';
import { ttlMsOf } from '../options.ts';
import { tellNotes } from '../output.ts';
import type { Settings } from './settings-file.ts';
import { SettingsTable } from './settings-table.ts';
import { byKey, paired, Spool } from '../spool.ts';

/**
 * Turns a file of settings into the backup that `import` restores. A key whose value differs only in its layout keeps
 * its bytes and its deadline, so that no listener hears of it.
 *
 * @throws Failure if the options do not fit the table
 */
export async function backupOfSettings(
  context: CommandContext,
  actor: Actor,
  name: string,
  settings: Settings,
): Promise<Backup> {
  const { options, terminal } = context;
  const table = await SettingsTable.read(
    terminal,
    actor,
    name,
    (await actor.merged(terminal, name)).keys,
  );
  try {
    checkFit(context, name, table, settings);
    const givenTtlMs = ttlMsOf(options);
    const wanted = Array.from(settings, ([key, field]) => ({ key, ...field })).sort(byKey);
    const entries = new Spool<NumberedEntry>(terminal);
    let first: NumberedEntry | undefined;
    let padded: Tally | null = null;
    let hasGuessed = false;
    for (const [setting, held] of paired(wanted, table.entries)) {
      if (setting === undefined) continue;
      const { key, line, json } = setting;
      const form = table.formOf(held?.value, options.flags.text);
      const isString = json.startsWith('"');
      const present = typeof held?.value === 'string' ? held.value : null;
      let value = json;
      if (isString && form === 'text') value = JSON.parse(json) as string;
      else if (present !== null && compactOf(present) === json) value = present;
      hasGuessed ||= isString && form === 'either';
      let expiry = expiryOf(held?.expiresAt, table.ttlMs);
      if (givenTtlMs !== undefined && value !== present) expiry = { ttlMs: givenTtlMs };
      const entry = { network: actor.network, table: name, key, value, line, ...expiry };
      entries.add(entry);
      if (isPadded(key)) padded = tallied(padded, entry);
      first ??= { ...entry, value: '' };
    }
    if (hasGuessed) tellNotes(terminal, [GUESS]);
    const tables = new Map([[name, first === undefined ? {} : { first }]]);
    return {
      entries,
      tables: new Map([[actor.network, tables]]),
      prefix: '',
      skipped: null,
      padded,
    };
  } finally {
    table.close();
  }
}

function checkFit(
  { options: { flags }, terminal }: CommandContext,
  name: string,
  table: SettingsTable,
  settings: Settings,
): void {
  const quoted = JSON.stringify(name);
  const heldCount = table.entries.length;
  if (flags.text === true && table.isOnlyJson)
    throw new Failure(EXIT.usage, `the members read the table ${quoted} as JSON: leave out --text`);
  // A template or a query that has failed often gives `{}`.
  const wipes = settings.size === 0 && heldCount > 0 && flags.prune === true;
  if (wipes && flags['allow-empty'] !== true) {
    const fact = `the file has no keys, so --prune would delete the ${counted(heldCount, 'key')} of the table ${quoted}`;
    throw new Failure(
      EXIT.usage,
      `${fact}: if you mean that, add --allow-empty\nnothing was imported`,
    );
  }
  // The name may be misspelt.
  if (heldCount === 0 && settings.size > 0) tellNotes(terminal, [`the table ${quoted} was empty`]);
}

/** A key keeps its deadline, and a new one lives as long as if the program had set it. */
function expiryOf(
  expiresAt: number | undefined,
  ttlMs: number | undefined,
): { readonly expiresAt?: number; readonly ttlMs?: number } {
  if (expiresAt !== undefined) return { expiresAt };
  return ttlMs === undefined ? {} : { ttlMs };
}

const GUESS =
  'the members do not say whether the table holds JSON or text, so strings are stored as JSON; for text, add --text';
