import type { RingKey } from '../../codec/index.ts';
import { readKey, ringKeyOf, toHex } from '../../codec/index.ts';
import type { KeySet, KeyState } from './key-state.ts';
import { KEY_STEPS, MAX_ADMITTING_KEYS, MAX_RING_KEYS } from './key-state.ts';

/*
 * The key file format. A hand-written file has one key per line, primary first; `#` starts a comment.
 * The library adds the state that it needs after a restart:
 *
 *   networkdb-keys 1                              version of the format
 *   cluster "prod"                                label of the cluster, if it has one
 *   rotation 5 used 3f1c02aa 1766293200000        number, step, new key, when the first key became primary
 *   hex:…                                         a key in the keyring
 *   admits hex:…                                  a key that only admits new members
 *
 * A rotation line may end with `by-file` and `revoking`. Errors give the line number, never its content.
 */

/** The contents of a key file. */
export interface KeyFileContent {
  /** One or more keys, primary first. */
  readonly ring: readonly RingKey[];
  readonly admitting: readonly RingKey[];
  /** The rotation state; null for a hand-written file. */
  readonly state: KeyState | null;
  /** When the first key became primary, in milliseconds since 1970; null if unknown. */
  readonly usedAt: number | null;
}

/** The settings that a key file must match. */
export interface KeyFileRules {
  readonly label: string;
  /** Key sizes that the cipher accepts. */
  readonly lengths: readonly number[];
}

/** Formats a key file. */
export function keyFileText(keys: KeySet<RingKey>, label: string, usedAt: number | null): string {
  const { rotation, step, newKey, isByFile, isRevoking } = keys.state;
  const marks = `${isByFile ? ' by-file' : ''}${isRevoking ? ' revoking' : ''}`;
  const lines = [
    '# Keys of a networkdb cluster. The first one encrypts, all of them decrypt: keep this file secret.',
    '# It is written when the keys change, and read when somebody else has changed it.',
    `${VERSION_WORD} ${VERSION}`,
    ...(label === '' ? [] : [`cluster ${JSON.stringify(label)}`]),
    ...(rotation === 0 ? [] : [`rotation ${rotation} ${step} ${newKey} ${usedAt ?? '-'}${marks}`]),
    ...keys.ring.map(({ bytes }) => `hex:${toHex(bytes)}`),
    ...keys.admitting.map(({ bytes }) => `admits hex:${toHex(bytes)}`),
  ];
  return `${lines.join('\n')}\n`;
}

/**
 * Parses a key file.
 *
 * @throws SyntaxError with the line number and the problem
 */
export function parseKeyFile(text: string, rules: KeyFileRules): KeyFileContent {
  const found = { ring: [] as RingKey[], admitting: [] as RingKey[] };
  let rotation: Pick<KeyFileContent, 'state' | 'usedAt'> = { state: null, usedAt: null };
  for (const [index, written] of text.split(/\r\n?|\n/).entries()) {
    const line = (BEFORE_COMMENT.exec(written)?.[0] ?? '').trim();
    const [, word = '', rest = ''] = /^(\S+)\s+(.*)$/s.exec(line) ?? [];
    try {
      if (line === '') continue;
      if (word === VERSION_WORD) requireVersion(rest);
      else if (word === 'cluster') requireLabel(rest, rules.label);
      else if (word === 'rotation') rotation = readRotation(rest);
      else if (word === 'admits') found.admitting.push(...keysOf(rest, rules.lengths));
      else found.ring.push(...keysOf(line, rules.lengths));
      if (found.ring.length > MAX_RING_KEYS)
        throw new SyntaxError(`exceeds the limit of ${MAX_RING_KEYS} keys; keep the newest ones`);
      if (found.admitting.length > MAX_ADMITTING_KEYS)
        throw new SyntaxError('has one key too many');
    } catch (error) {
      throw new SyntaxError(`line ${index + 1} ${(error as SyntaxError).message}`);
    }
  }
  if (found.ring.length === 0) throw new SyntaxError('it holds no key');
  return { ...found, ...rotation };
}

function requireVersion(version: string): void {
  if (version === String(VERSION)) return;
  throw new SyntaxError(`has an unsupported version: expected version ${VERSION}`);
}

function requireLabel(written: string, label: string): void {
  if (written === JSON.stringify(label)) return;
  const ours = label === '' ? 'has no label' : `has the label ${JSON.stringify(label)}`;
  throw new SyntaxError(`says that these are the keys of another cluster: this member ${ours}`);
}

function readRotation(written: string): Pick<KeyFileContent, 'state' | 'usedAt'> {
  const form = /^(\d{1,15}) (\w+) ([0-9a-f]{8}) (\d{1,15}|-)( by-file)?( revoking)?$/;
  const [, rotation, word, newKey, usedAt, byFile, revoking] = form.exec(written) ?? [];
  const step = KEY_STEPS.find((each) => each === word);
  if (newKey === undefined || step === undefined) {
    throw new SyntaxError(
      'is not a valid rotation: remove the line to treat the keys as hand-written',
    );
  }
  const marks = { isByFile: byFile !== undefined, isRevoking: revoking !== undefined };
  const state = { rotation: Number(rotation), step, newKey, ...marks };
  return { state, usedAt: usedAt === '-' ? null : Number(usedAt) };
}

/** Parses the keys on a line, separated by commas or whitespace. Also accepts Serf's JSON array. */
function keysOf(written: string, lengths: readonly number[]): RingKey[] {
  const texts = written.replace(/(hex|base64):\s+/gi, '$1:').match(/[^\s,[\]]+/g) ?? [];
  return texts.map((text) => {
    const { bytes, rule } = readKey(text.replace(/^(["'])(.*)\1$/, '$2'), lengths);
    if (bytes !== null) return ringKeyOf(bytes);
    throw new SyntaxError(`is not a key: it must be ${rule.replace('a Uint8Array, or ', '')}`);
  });
}

/** Matches a line up to its comment. Inside the quoted label, `#` and `;` start no comment. */
const BEFORE_COMMENT = /^(?:\s*cluster\s+"(?:[^"\\]|\\.)*")?[^#;]*/;
const VERSION_WORD = 'networkdb-keys';
const VERSION = 1;
