import { isBytes } from './bytes.ts';
import type { ConfigProblem } from './errors.ts';
import { ConfigError, withheld } from './errors.ts';
import { adviceForGoName, optionForGoName } from './go-options.ts';
import { nearestName } from './spelling.ts';

/**
 * Collects all problems in a configuration, so that one error can list them.
 *
 * Invalid values are rejected, never clamped. Each check returns whether it passed. The caller reads
 * the value itself and calls {@link Validator.throwIfAny} last.
 */
export class Validator {
  readonly #problems: ConfigProblem[] = [];
  readonly #allPaths: () => readonly string[];

  /** @param allPaths - lists every option, so that a name in the wrong group gets a hint too */
  constructor(allPaths: () => readonly string[] = () => []) {
    this.#allPaths = allPaths;
  }

  /** Records a problem unless `holds`. */
  check(holds: boolean, path: string, value: unknown, rule: string): boolean {
    if (!holds) this.#problems.push({ path, value, rule: withTextHint(rule, value) });
    return holds;
  }

  /** Records the problems of a nested configuration as they are, since their rules already have their hints. */
  include(group: string, problems: readonly ConfigProblem[]): void {
    for (const it of problems) this.#problems.push({ ...it, path: `${group}.${it.path}` });
  }

  /** Like `check`, for a value that may be a key. Reports only its type and length. */
  checkSecret(holds: boolean, path: string, value: unknown, rule: string): boolean {
    return this.check(holds, path, holds ? null : withheld(value), rule);
  }

  /** An integer within inclusive bounds. */
  integer(
    path: string,
    value: unknown,
    min: number,
    max: number = Number.MAX_SAFE_INTEGER,
  ): boolean {
    const holds =
      Number.isSafeInteger(value) && (value as number) >= min && (value as number) <= max;
    const range = max === Number.MAX_SAFE_INTEGER ? `of ${min} or more` : `from ${min} to ${max}`;
    return this.check(holds, path, value, `an integer ${range}`);
  }

  /** A number of milliseconds above 0 and at most 30 days. */
  duration(path: string, value: unknown): boolean {
    const holds = typeof value === 'number' && value > 0 && value <= DAY_MS * 30;
    return this.check(holds, path, value, 'a number of milliseconds above 0 and at most 30 days');
  }

  /** A duration, or `false` to disable a task. */
  durationOrOff(path: string, value: unknown): boolean {
    if (value === false) return true;
    const holds = typeof value === 'number' && value > 0 && value <= DAY_MS * 30;
    return this.check(
      holds,
      path,
      value,
      'milliseconds above 0 and at most 30 days, or false for off',
    );
  }

  boolean(path: string, value: unknown): boolean {
    return this.check(typeof value === 'boolean', path, value, 'true or false');
  }

  /** One of the listed strings. */
  oneOf(path: string, value: unknown, choices: readonly string[]): boolean {
    const holds = typeof value === 'string' && choices.includes(value);
    return this.check(holds, path, value, `one of ${choices.map((c) => `'${c}'`).join(', ')}`);
  }

  /**
   * Rejects unknown fields, so that a misspelt option is not silently ignored. Their values are not
   * reported, because a field such as `encryptionKey` may hold a secret.
   */
  knownKeys(path: string, value: unknown, known: readonly string[]): boolean {
    if (value === undefined) return true;
    const isList = Array.isArray(value) || isBytes(value);
    if (typeof value !== 'object' || value === null || isList) {
      return this.checkSecret(false, path === '' ? 'options' : path, value, 'an object');
    }
    let holds = true;
    for (const key of Object.keys(value)) {
      if (known.includes(key)) continue;
      const prefix = path === '' ? '' : `${path}.`;
      const hint = this.#problems.length < MAX_HINTS ? this.#hint(prefix, key, known) : '';
      const rule = `a known option${hint}`;
      holds = this.checkSecret(false, prefix + key, (value as Record<string, unknown>)[key], rule);
    }
    return holds;
  }

  /** Names the option that an unknown field of a group probably stands for. */
  #hint(prefix: string, key: string, known: readonly string[]): string {
    const paths = this.#allPaths();
    if (paths.includes(prefix + key) && key.includes('.'))
      return `; write it as { ${key.replace('.', ': { ')}: … } }`;
    const isForNode = prefix === '' && [...known, ...paths].includes('probe');
    const advice = isForNode ? adviceForGoName(key) : null;
    if (advice !== null) return `; ${advice}`;
    const ours = prefix === '' ? optionForGoName(key) : null;
    const isTaken = (name: string): boolean => ours?.split('.')[0] === name;
    if (ours !== null && [...known, ...paths].some(isTaken)) return `; did you mean ${ours}?`;
    const ofGroup = paths
      .filter((it) => it.startsWith(prefix))
      .map((it) => it.slice(prefix.length));
    const inGroup = nearestName(key, [...known, ...ofGroup]);
    const nearest = inGroup === null ? nearestName(key, paths) : prefix + inGroup;
    const meant = (paths.length > 0 ? MEANT.get(prefix + key) : undefined) ?? nearest;
    return meant === null ? '' : `; did you mean ${meant}?`;
  }

  /** Whether none of these options has a problem so far, so that they can be compared with each other. */
  passed(...paths: readonly string[]): boolean {
    return !this.#problems.some(({ path }) => paths.includes(path));
  }

  /** @throws ConfigError with `ERR_CONFIG_INVALID` when anything was recorded */
  throwIfAny(): void {
    if (this.#problems.length > 0) throw new ConfigError(this.#problems);
  }
}

/** Extends a rule that asks for a number if the value is text, because a `"100"` from the environment seems to meet it. */
export function withTextHint(rule: string, value: unknown): string {
  const isMistaken =
    typeof value === 'string' && /^(a number|an integer|milliseconds)\b/.test(rule);
  return isMistaken ? `${rule}; pass a number, not text` : rule;
}

/** A hint takes milliseconds to find, and a wrong object, such as `process.env`, can have very many fields. */
const MAX_HINTS = 16;

/** Names for which the nearest spelling is not the option that is meant. */
const MEANT: ReadonlyMap<string, string> = new Map([
  ['host', 'bindAddress'],
  ['memory', 'runtime.memory'],
  ['seeds', 'db.join(seeds), or joinCluster(name, { seeds })'],
]);

const DAY_MS = 86_400_000;
