import { printable } from '../../runtime/index.ts';
import type { Answered } from '../../survey/index.ts';
import { answeredOf, describeKeys, queryNotes } from '../../survey/index.ts';
import type { Command } from '../command.ts';
import { EXIT, Failure } from '../failure.ts';
import { printJson, tellNotes } from '../output.ts';
import type { Column } from '../columns.ts';
import { tableText } from '../columns.ts';

/** `networkdb keys`: which keys each member has, by fingerprint. */
export const keys: Command = {
  summary: 'lists the key fingerprints of each member',
  details:
    'It also says which other keys admit a process.\nnetworkdb fingerprint tells which of your keys has which fingerprint.',
  run: async (context) => {
    const { options, terminal } = context;
    const survey = await context.sight.survey();
    const rows = answeredOf(survey).map(describe);
    tellNotes(terminal, queryNotes(survey.members));
    if (rows.length === 0)
      throw new Failure(
        EXIT.noAnswer,
        'no member reports its keys: only members that run networkdb can',
      );
    const notes = describeKeys(answeredOf(survey));
    if (options.isJson) await printJson(context, { members: rows, notes });
    else {
      const below = notes.map((note) => `${printable(note)}\n`).join('');
      await terminal.write(tableText(COLUMNS, rows, terminal) + below);
    }
    const isSame =
      new Set(rows.map(({ encrypts, decrypts }) => `${encrypts ?? ''} ${decrypts.join()}`)).size ===
      1;
    if (!isSame)
      terminal.tell(
        'the members do not have the same keys: a key rotation is in progress or was interrupted',
      );
    return isSame ? EXIT.fine : EXIT.problem;
  },
};

interface Row {
  readonly name: string;
  /** The key that encrypts outgoing messages; null without encryption. */
  readonly encrypts: string | null;
  /** Other keys that decrypt incoming messages. */
  readonly decrypts: readonly string[];
  /** The keys with which a process can fetch the current one; null if the member's release does not tell. */
  readonly admits: readonly string[] | null;
  /** The keys that could have fetched the member's rotated keys. */
  readonly exposedTo: readonly string[];
}

function describe({ name, status: { admits, exposedTo, keys: held } }: Answered): Row {
  return {
    name,
    encrypts: held.find(({ isPrimary }) => isPrimary)?.fingerprint ?? null,
    decrypts: held
      .filter(({ isPrimary }) => !isPrimary)
      .map(({ fingerprint }) => fingerprint)
      .sort(),
    admits,
    exposedTo,
  };
}

const COLUMNS: readonly Column<Row>[] = [
  { title: 'NAME', cell: ({ name }) => name },
  { title: 'ENCRYPTS WITH', cell: ({ encrypts }) => encrypts },
  {
    title: 'DECRYPTS TOO',
    cell: ({ decrypts }) => (decrypts.length === 0 ? null : decrypts.join(' ')),
  },
];
