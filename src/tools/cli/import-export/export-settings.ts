import { compactOf } from '../../../networkdb/index.ts';
import { counted, named } from '../../survey/index.ts';
import type { Actor } from '../actors.ts';
import type { CommandContext } from '../command.ts';
import { EXIT, Failure } from '../failure.ts';
import { isJson } from '../json-tables.ts';
import { tellNotes } from '../output.ts';
import { MAX_SETTINGS_LENGTH, settingsText } from './settings-file.ts';
import type { Held } from './settings-table.ts';
import { SettingsTable } from './settings-table.ts';

/**
 * Prints a table as a plain file of settings.
 *
 * @returns why the file may differ from the table
 * @throws Failure before it prints anything, if no such file can hold the table
 */
export async function exportSettings(
  { terminal }: CommandContext,
  actor: Actor,
  name: string,
): Promise<string[]> {
  const { keys, sources, doubts } = await actor.merged(terminal, name);
  if (sources.length === 0) throw new Failure(EXIT.noAnswer, doubts.join('\n'));
  const table = await SettingsTable.read(terminal, actor, name, keys);
  const keysText = (some: readonly string[]): string =>
    actor.mayNameKeys(name) ? ` (${named(some.map((key) => JSON.stringify(key)))})` : '';
  const settings: [string, string][] = [];
  const broken: string[] = [];
  let length = 0;
  let expires = false;
  try {
    if (table.entries.length === 0) await requireLasting(actor, name);
    for (const { key, value, expiresAt } of table.entries) {
      const isText = table.formOf(value) === 'text';
      const json = jsonOf(value, isText);
      if (json === null) {
        const what = typeof value === 'string' ? 'is nested too deeply' : 'holds bytes';
        throw unfit(`a key${keysText([key])} ${what}`);
      }
      if (!isText && !isJson(value)) broken.push(key);
      expires ||= expiresAt !== undefined;
      length += key.length + json.length;
      if (length > MAX_SETTINGS_LENGTH) throw unfit(TOO_LARGE);
      settings.push([key, json]);
    }
  } finally {
    table.close();
  }
  const text = settingsText(settings);
  if (text.length > MAX_SETTINGS_LENGTH) throw unfit(TOO_LARGE);
  await terminal.write(text);
  if (expires) tellNotes(terminal, ['the entries expire, and only a backup says when']);
  if (broken.length === 0) return [...doubts];
  const fact = `${counted(broken.length, 'key holds', 'keys hold')} no valid JSON${keysText(broken)}`;
  return [
    ...doubts,
    `${fact}; the file has that text as a string, which import would store as JSON`,
  ];
}

/** @returns the value in the compact form, or null if a file cannot hold it */
function jsonOf(value: Held['value'], isText: boolean): string | null {
  if (typeof value !== 'string') return null;
  return isText || !isJson(value) ? JSON.stringify(value) : compactOf(value);
}

/** An empty table gives `{}`, but a misspelt name must not. @throws Failure unless a member has opened it as lasting */
async function requireLasting(actor: Actor, table: string): Promise<void> {
  const absent = `there is no lasting table ${JSON.stringify(table)}`;
  if (!(await actor.isOpened(table)))
    throw new Failure(EXIT.problem, `${absent}: it has no entries, and no member has opened it`);
  if (!(await actor.mayLast(table))) throw new Failure(EXIT.problem, absent);
}

function unfit(why: string): Failure {
  return new Failure(EXIT.problem, `${why}, so the table fits only a backup: leave out --plain`);
}

const TOO_LARGE = 'the file would have more than 16 MiB';
