import type { RingKey } from '../../codec/index.ts';
import { readKey, readNewKey, ringKeyOf, toHex } from '../../codec/index.ts';
import { KEY_STEPS, lineageName, MAX_LINEAGE, NO_ROTATION } from '../key-state/key-message.ts';
import { storedOf } from '../key-state/outgoing.ts';
import { NO_KEYS, NO_MOMENT } from '../key-state/state.ts';
import type { StoredKeys } from '../key-state/stored-keys.ts';

/*
 * The key file format. A hand-written file has one key per line, primary first; `#` starts a comment, and the line
 * `now` lets the rotation to the first key go on without the members that lack it. A member saves the state that it
 * needs after a restart in this format too, in terms that `key-state/key-table.ts` defines:
 *
 *   networkdb-keys 2                              version of the format
 *   cluster "prod"                                label of the cluster, if it has one
 *   rotation 5 used 3f1c02aa 1766293200000        number, step, new key, when the first key became primary
 *   hex:…                                         a key in the keyring
 *   admits hex:…                                  a key that only admits new members
 *   sendable 3f1c02aa                             the keys that came from rotations; no other key is ever sent
 *   revoked 9be01d77:1                            fingerprints with counts; an even count means installed again
 *   lineage 51c0 3f1c                             the keys that rotations put into use
 *   by-hand                                       an operator chose the first key and has yet to remove the others
 *   #: own 9be01d77 0badcafe                      the operator's keys, in the operator's order
 *   #: added 0badcafe                             those that came at run time, in a change that is not final yet
 *   #: exposed 9be01d77                           the keys that could have fetched the sendable ones
 *   #: configured 9be01d77                        the operator's list when the member wrote the file
 *   #: version 2.1                                version 2 with the next three lines
 *   #: since 9be01d77 1766293200000               before the first rotation: the first key, and when it became primary
 *   #: listed 9be01d77                            written up to 1.9: the revoked keys of the last typed list
 *   #: narrow 3f1c02aa                            the sendable keys that were made outside a change of key
 *   #: former 9be01d77 hex:…                      version 2.2: the keys for which that key stood in an earlier list
 *
 * Earlier releases take the lines that start with `#:` for comments if they do not know them, so a deploy can be
 * rolled back. That is why versions 2.1 and 2.2 still say `networkdb-keys 2`.
 * A rotation line may end with `by-file`, `revoking` and `given`. Version 1 lacks `given` and the lines from `sendable` on.
 * Sendable keys are listed apart, so that a key which an operator pastes over another is not among them.
 * Errors give the line number, never its content.
 */

/** The settings that a key file must match. */
export interface KeyFileRules {
  readonly label: string;
  /** Key sizes that the cipher accepts. */
  readonly lengths: readonly number[];
}

/** A key in the format of `encryption.keys`. */
export function keyText({ bytes }: RingKey): string {
  return `hex:${toHex(bytes)}`;
}

/** Formats a key file. */
export function keyFileText(keys: StoredKeys, label: string): string {
  const { rotation, step, newKey, isByFile, isGiven, isRevoking } = keys.state;
  const marks = `${isByFile ? ' by-file' : ''}${isRevoking ? ' revoking' : ''}${isGiven ? ' given' : ''}`;
  const list = (word: string, items: readonly string[]): string[] =>
    items.length === 0 ? [] : [`${word} ${items.join(' ')}`];
  const revoked = [...keys.revocations].map(([fingerprint, count]) => `${fingerprint}:${count}`);
  const isDated = rotation === 0 && keys.usedAt !== null;
  const news = [
    ...list('#: since', isDated ? [keys.ring[0]?.fingerprint ?? '', String(keys.usedAt)] : []),
    ...list('#: narrow', keys.narrow),
    ...list('#: former', keys.former ? [keys.former.of, ...keys.former.keys.map(keyText)] : []),
  ];
  const lines = [
    '# Keys of a networkdb cluster. The first one encrypts, all of them decrypt: keep this file secret.',
    '# A member writes it when its keys change.',
    `${VERSION_WORD} 2`,
    ...(label === '' ? [] : [`cluster ${JSON.stringify(label)}`]),
    ...(rotation === 0
      ? []
      : [`rotation ${rotation} ${step} ${newKey} ${keys.usedAt ?? '-'}${marks}`]),
    ...keys.ring.map(keyText),
    ...keys.admitting.map((key) => `admits ${keyText(key)}`),
    ...list('sendable', keys.sendable),
    ...list('revoked', revoked),
    ...list('lineage', keys.lineage),
    ...(keys.isByHand ? ['by-hand'] : []),
    ...(keys.isUrgent ? ['now'] : []),
    ...list('#: own', keys.own),
    ...list('#: added', keys.added),
    ...list('#: exposed', keys.exposedTo),
    ...list('#: configured', keys.configured),
    ...(news.length === 0 ? [] : [`#: version ${keys.former ? '2.2' : '2.1'}`, ...news]),
  ];
  return `${lines.join('\n')}\n`;
}

type Draft = { -readonly [Name in keyof StoredKeys]: StoredKeys[Name] };

/**
 * Parses a key file.
 *
 * @throws SyntaxError with the line number and the problem
 */
export function parseKeyFile(text: string, rules: KeyFileRules): StoredKeys {
  const found: Draft = { ...storedOf(NO_KEYS, NO_MOMENT), version: 1 };
  for (const [index, written] of text.split(/\r\n?|\n/).entries()) {
    const line = (BEFORE_COMMENT.exec(written)?.[0] ?? '').trim();
    try {
      Object.assign(found, readNote(written.trim(), found, rules));
      const [, afterSemicolon = ''] = /^[^#;]*;+\s*([^\s,;#]+)/.exec(written) ?? [];
      if (line !== '' && readKey(afterSemicolon, rules.lengths).bytes !== null)
        throw new SyntaxError('has a key after a semicolon, which starts a comment: use a comma');
      if (line !== '') Object.assign(found, readLine(line, found, rules));
      const limit = found.version === 1 ? MAX_TYPED_KEYS : MAX_STORED_KEYS;
      if (found.ring.length > limit)
        throw new SyntaxError(`exceeds the limit of ${limit} keys; keep the newest ones`);
      if (found.admitting.length > MAX_STORED_KEYS) throw new SyntaxError('has one key too many');
    } catch (error) {
      throw new SyntaxError(`line ${index + 1} ${(error as SyntaxError).message}`);
    }
  }
  if (found.ring.length === 0) throw new SyntaxError('it holds no key');
  return found.version === 1 ? completeVersion1(found) : found;
}

/** Reads a line that starts with `#:`. One that does not have its form is a comment. */
function readNote(line: string, { ring }: StoredKeys, rules: KeyFileRules): Partial<StoredKeys> {
  const [, of, heirs = ''] = /^#: former ([0-9a-f]{8})((?: hex:\w+){1,16})$/.exec(line) ?? [];
  if (of !== undefined) return { former: { of, keys: keysOf(heirs, rules.lengths) } };
  // The date counts only for the key that is first now, because an operator may have put another key there.
  const [, name, usedAt] = /^#: since ([0-9a-f]{8}) (\d{1,15})$/.exec(line) ?? [];
  if (name !== undefined && name === ring[0]?.fingerprint) return { usedAt: Number(usedAt) };
  const [, word, rest = ''] =
    /^#: (own|added|exposed|configured|listed|narrow)((?: [0-9a-f]{8}){1,1024})$/.exec(line) ?? [];
  if (word === undefined) return {};
  return { [word === 'exposed' ? 'exposedTo' : word]: rest.trim().split(' ') };
}

function readLine(line: string, found: StoredKeys, rules: KeyFileRules): Partial<StoredKeys> {
  const [, word = '', rest = ''] = /^(\S+)\s*(.*)$/s.exec(line) ?? [];
  if (/^now$/i.test(line)) return { isUrgent: true };
  if (line === 'by-hand') return { isByHand: true };
  switch (word) {
    case VERSION_WORD:
      if (rest === '1' || rest === '2') return { version: rest === '1' ? 1 : 2 };
      throw new SyntaxError('has an unsupported version: expected version 1 or 2');
    case 'cluster':
      requireLabel(rest, rules.label);
      return {};
    case 'rotation':
      return readRotation(rest);
    case 'admits':
      return { admitting: [...found.admitting, ...keysOf(rest, rules.lengths)] };
    case 'sendable':
      return { sendable: itemsOf(rest, /^[0-9a-f]{8}$/, 2 * MAX_STORED_KEYS) };
    case 'lineage':
      return { lineage: itemsOf(rest, /^[0-9a-f]{4}$/, MAX_LINEAGE) };
    case 'revoked': {
      const items = itemsOf(rest, /^[0-9a-f]{8}:\d{1,3}$/, MAX_STORED_KEYS);
      return {
        revocations: new Map(items.map((item) => [item.slice(0, 8), Number(item.slice(9))])),
      };
    }
    default:
      return { ring: [...found.ring, ...keysOf(line, rules.lengths)] };
  }
}

/**
 * Fills in the fields that a file of version 1 lacks. Such a file does not say where its keys came from, so only the
 * new key of its rotation counts as sendable, and only if that rotation sent it.
 */
function completeVersion1(found: StoredKeys): StoredKeys {
  const { admitting, ring, state } = found;
  if (state === NO_ROTATION) return found;
  const isNew = ({ fingerprint }: RingKey): boolean => fingerprint === state.newKey;
  return {
    ...found,
    state: { ...state, isGiven: admitting.some(isNew) },
    sendable: state.isByFile ? [] : [state.newKey],
    lineage: ring.slice(0, 1).map(({ fingerprint }) => lineageName(fingerprint)),
  };
}

function itemsOf(written: string, form: RegExp, limit: number): string[] {
  const items = written.split(/\s+/);
  if (items.length <= limit && items.every((item) => form.test(item))) return items;
  throw new SyntaxError('is not a valid list of fingerprints: restore the line or remove it');
}

function requireLabel(written: string, label: string): void {
  if (written === JSON.stringify(label)) return;
  const ours = label === '' ? 'has no label' : `has the label ${JSON.stringify(label)}`;
  throw new SyntaxError(`says that these are the keys of another cluster: this member ${ours}`);
}

function readRotation(written: string): Pick<StoredKeys, 'state' | 'usedAt'> {
  const form = /^(\d{1,15}) (\w+) ([0-9a-f]{8}) (\d{1,15}|-)( by-file)?( revoking)?( given)?$/;
  const [, rotation, word, newKey, usedAt, byFile, revoking, given] = form.exec(written) ?? [];
  const step = KEY_STEPS.find((each) => each === word);
  if (newKey === undefined || step === undefined) {
    throw new SyntaxError(
      'is not a valid rotation: remove the line to treat the keys as hand-written',
    );
  }
  const marks = {
    isByFile: byFile !== undefined,
    isRevoking: revoking !== undefined,
    isGiven: given !== undefined,
  };
  const state = { rotation: Number(rotation), step, newKey, ...marks };
  return { state, usedAt: usedAt === '-' ? null : Number(usedAt) };
}

/** Parses the keys on a line, separated by commas or whitespace. Also accepts Serf's JSON array. */
function keysOf(written: string, lengths: readonly number[]): RingKey[] {
  const texts = written.replace(/(hex|base64):\s+/gi, '$1:').match(/[^\s,[\]]+/g) ?? [];
  return texts.map((text) => {
    const { bytes, rule } = readNewKey(text.replace(/^(["'])(.*)\1$/, '$2'), lengths);
    if (bytes !== null) return ringKeyOf(bytes);
    throw new SyntaxError(`is not a key: it must be ${rule.replace('a Uint8Array, or ', '')}`);
  });
}

/** Matches a line up to its comment. Inside the quoted label, `#` and `;` start no comment. */
const BEFORE_COMMENT = /^(?:\s*cluster\s+"(?:[^"\\]|\\.)*")?[^#;]*/;
const VERSION_WORD = 'networkdb-keys';
const MAX_TYPED_KEYS = 5;
/** Maximum keys of each kind in a file that the library wrote. */
const MAX_STORED_KEYS = 1024;
