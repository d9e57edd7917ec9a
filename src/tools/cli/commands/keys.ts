import { formatAddress, printable } from '../../../runtime/index.ts';
import type { Answered, Survey } from '../../survey/index.ts';
import {
  answeredOf,
  comparedKeys,
  describeAdmitting,
  describeRemoved,
  describeRevokedInFiles,
  isAiling,
  queryNotes,
} from '../../survey/index.ts';
import type { Command } from '../command.ts';
import { EXIT, Failure } from '../failure.ts';
import type { Reading } from '../keys/key-change.ts';
import { readKeyChange } from '../keys/key-change.ts';
import { printJson, tellNotes } from '../output.ts';
import type { Column } from '../columns.ts';
import { tableText } from '../columns.ts';

/** `networkdb keys`: which keys each member has, with which a process can join, and how far a change of key has come. */
export const keys: Command = {
  summary: 'lists the key fingerprints of each member',
  details:
    'It also says with which keys a process can join, which step of a change of key\neach member has reached, and what to do next.\nnetworkdb fingerprint tells which of your keys has which fingerprint.',
  flags: { new: 'FINGERPRINT: names the new key of a change, for one line of advice' },
  run: async (context) => {
    const { options, terminal } = context;
    const named = fingerprintOf(options.flags.new);
    const survey = await context.clusterView.survey();
    const members = answeredOf(survey);
    const silent = uncheckedOf(survey);
    const { isHalfDone, isRetirementDue, next, readings } = readKeyChange(members, silent, named);
    const rows = members.map((member) => describe(member, readings));
    tellNotes(terminal, queryNotes(survey.members));
    if (rows.length === 0)
      throw new Failure(
        EXIT.noAnswer,
        'no member reports its keys: only members that run networkdb can',
      );
    const notes = [
      describeAdmitting(members),
      ...describeRemoved(members),
      ...describeRevokedInFiles(members),
    ];
    if (options.isJson) await printJson(context, { members: rows, notes, next });
    else {
      const below = [...notes, ...next].map((note) => `${printable(note)}\n`).join('');
      await terminal.write(
        tableText([...COLUMNS, ...stepColumns(readings)], rows, terminal) + below,
      );
      if (readings.length > 1)
        terminal.tell('for one line of advice, name the new key: networkdb keys --new FINGERPRINT');
    }
    const keyrings = members.map(({ status }) => {
      const [primary, ...others] = comparedKeys(status, members);
      return [primary, ...others.sort()].join();
    });
    const isSame = new Set(keyrings).size === 1;
    if (isHalfDone) terminal.tell('the members were not given the same keys: a step is half done');
    else if (!isSame)
      terminal.tell(
        'the members do not have the same keys: a key rotation is in progress or was interrupted',
      );
    const isSettled = isSame && !isHalfDone && !isRetirementDue && silent.length === 0;
    return isSettled ? EXIT.fine : EXIT.problem;
  },
};

/** @throws Failure, which does not repeat the text, because it may be the key itself */
function fingerprintOf(given: string | undefined): string | null {
  if (given === undefined) return null;
  const text = given.trim().toLowerCase();
  if (/^[\da-f]{8}$/.test(text)) return text;
  throw new Failure(
    EXIT.usage,
    '--new takes the fingerprint of the new key, not the key: 8 hex digits, which networkdb fingerprint prints',
  );
}

/** The members and seeds that may still have other keys: they are silent, have failed, or refuse our key. */
function uncheckedOf({ members, silentSeeds }: Survey): string[] {
  const silent = members.filter(
    (member) => member.queryError !== null || (member.status === null && isAiling(member)),
  );
  const known = new Set(silent.map(({ via }) => formatAddress(via)));
  const seeds = silentSeeds.flatMap(({ address, isRejection }) =>
    isRejection ? formatAddress(address) : [],
  );
  return [...silent.map(({ name }) => name), ...seeds.filter((seed) => !known.has(seed))];
}

interface Row {
  readonly name: string;
  /** The key that encrypts outgoing messages; null without encryption. */
  readonly encrypts: string | null;
  /** Other keys that decrypt incoming messages. */
  readonly decrypts: readonly string[];
  /** The keys with which a process can fetch the current one. */
  readonly admits: readonly string[];
  /** The keys that could have fetched the member's rotated keys. */
  readonly exposedTo: readonly string[];
  /** The keys that the operator gave the member, in order. */
  readonly given: readonly string[];
  /** During a change of key, the step that the member has reached, for each key that may be the new one. */
  readonly steps: Readonly<Record<string, number | null>>;
}

function describe(
  { name, status: { admits, exposedTo, given, keys: held } }: Answered,
  readings: readonly Reading[],
): Row {
  const encrypts = held.find(({ isPrimary }) => isPrimary)?.fingerprint ?? null;
  // While a member has several keys from its operator, all decrypt, even if a rotation has taken them out of the keyring.
  const configured = given.length > 1 ? given : [];
  const decrypting = new Set([...held.map(({ fingerprint }) => fingerprint), ...configured]);
  return {
    name,
    encrypts,
    decrypts: [...decrypting].filter((key) => key !== encrypts).sort(),
    admits,
    exposedTo,
    given,
    steps: Object.fromEntries(
      readings.map(({ newKey, steps }) => [newKey, steps.get(name) ?? null]),
    ),
  };
}

function stepColumns(readings: readonly Reading[]): Column<Row>[] {
  return readings.map(({ newKey }) => ({
    title: readings.length === 1 ? 'STEP' : `STEP IF ${printable(newKey)} IS NEW`,
    cell: ({ steps }) => steps[newKey] ?? null,
  }));
}

const COLUMNS: readonly Column<Row>[] = [
  { title: 'NAME', cell: ({ name }) => name },
  { title: 'ENCRYPTS WITH', cell: ({ encrypts }) => encrypts },
  {
    title: 'DECRYPTS TOO',
    cell: ({ decrypts }) => (decrypts.length === 0 ? null : decrypts.join(' ')),
  },
];
