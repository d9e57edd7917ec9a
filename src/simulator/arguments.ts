import {
  canonicalHost,
  checkFields,
  isThenable,
  StateError,
  tolerateFields,
} from '../runtime/index.ts';
import type { CutMode } from './network/paths.ts';
import { processWarner } from '../runtime/node/index.ts';

/*
 * Argument checks for the simulator. A fault that affects no host, or a wait that ends immediately,
 * lets a test pass vacuously, so calls reject bad arguments up front with `ERR_ARGUMENT_INVALID`.
 */

/** Both directions between two hosts, or only from the first to the second. */
export type CutDirection = 'both' | 'oneWay';

/** Rejects `value` unless `holds` is true. @throws StateError with `ERR_ARGUMENT_INVALID` */
export function checkArgument(
  holds: boolean,
  argument: string,
  value: unknown,
  rule: string,
): void {
  if (holds) return;
  const text = `${argument} must be ${rule}, got ${shown(value)}`;
  throw new StateError('ERR_ARGUMENT_INVALID', text, { argument, value });
}

/** Requires a finite duration of 0 or more. */
export function checkDuration(argument: string, value: unknown): void {
  checkArgument(isFrom(value, 0), argument, value, 'milliseconds, 0 or more and finite');
}

export function checkAboveZero(argument: string, value: unknown): void {
  checkArgument(isFrom(value, Number.MIN_VALUE), argument, value, 'a finite number above 0');
}

export function checkClockRate(rate: unknown): void {
  const isRate = typeof rate === 'number' && rate >= SLOWEST && rate <= FASTEST;
  checkArgument(isRate, 'rate', rate, `a number from ${SLOWEST} to ${FASTEST}`);
}

export function checkFunction(argument: string, value: unknown): void {
  checkArgument(typeof value === 'function', argument, value, 'a function');
}

/** Requires a non-empty string. */
export function checkText(argument: string, value: unknown): void {
  checkArgument(typeof value === 'string' && value !== '', argument, value, 'a non-empty string');
}

/** Requires an object with only known fields. */
export function checkOptions(what: string, options: unknown, known: readonly string[]): void {
  checkObject(`${what}: options`, options);
  checkFields(what, options as object, known);
}

/** For calls that a release let pass with unknown options. */
export function tolerateOptions(what: string, options: object, known: readonly string[]): void {
  tolerateFields({ what, known }, options, processWarner);
}

/** Requires an object that is not an array. */
export function checkObject(argument: string, value: unknown): void {
  const isPlain = typeof value === 'object' && value !== null && !Array.isArray(value);
  checkArgument(isPlain, argument, value, 'an object');
}

export function checkCut(direction: unknown, mode: unknown): void {
  checkDirection(direction);
  checkMode(mode);
}

export function checkDirection(direction: unknown): void {
  const holds = DIRECTIONS.includes(direction as CutDirection);
  checkArgument(holds, 'direction', direction, shownChoices(DIRECTIONS));
}

export function checkMode(mode: unknown): void {
  checkArgument(MODES.includes(mode as CutMode), 'mode', mode, shownChoices(MODES));
}

/** Validates a host address and returns its canonical form. */
export function hostGiven(argument: string, value: unknown): string {
  const host = typeof value === 'string' ? canonicalHost(value) : null;
  checkArgument(host !== null, argument, value, 'the address of a host');
  return host ?? '';
}

/** Requires two different hosts. */
export function checkTwoHosts(a: string, b: string): void {
  checkArgument(a !== b, 'b', b, 'a different host from a: a host always reaches itself');
}

/** Requires a condition to return a boolean. A promise is truthy and would pass immediately. */
export function checkAnswer(answer: unknown): void {
  // Nothing awaits the promise, so prevent an unhandled rejection.
  if (isThenable(answer)) answer.then(undefined, () => undefined);
  const rule = 'a function that returns true or false';
  if (typeof answer !== 'boolean') {
    const text = `condition must be ${rule}, and it returned ${shown(answer)}`;
    throw new StateError('ERR_ARGUMENT_INVALID', text, { argument: 'condition' });
  }
}

/** Requires at least one non-empty group. */
export function checkSomeGroup(groups: readonly (readonly string[])[]): void {
  const holds = groups.some((group) => group.length > 0);
  if (holds) return;
  const text = 'groups separate no hosts: none of them names a host';
  throw new StateError('ERR_ARGUMENT_INVALID', text, { argument: 'groups' });
}

/** Requires the groups to separate some hosts. Unlisted hosts form one more group. */
export function checkParted(
  groups: readonly (readonly string[])[],
  hosts: readonly string[],
): void {
  checkSomeGroup(groups);
  const [first = [], ...others] = groups.filter((group) => group.length > 0);
  const holds = others.length > 0 || hosts.some((host) => !first.includes(host));
  if (holds) return;
  const text = 'groups separate no hosts: all hosts of the world are in one group';
  throw new StateError('ERR_ARGUMENT_INVALID', text, { argument: 'groups' });
}

/** Requires disjoint groups. */
export function checkGroups(groups: readonly (readonly string[])[]): void {
  const seen = new Set<string>();
  for (const [at, group] of groups.entries()) {
    for (const host of new Set(group)) {
      checkArgument(!seen.has(host), `groups[${at}]`, host, 'without hosts of other groups');
      seen.add(host);
    }
  }
}

export function checkList(argument: string, value: unknown): void {
  checkArgument(Array.isArray(value), argument, value, 'an array');
}

function isFrom(value: unknown, least: number): boolean {
  return typeof value === 'number' && value >= least && value <= Number.MAX_SAFE_INTEGER;
}

function shownChoices(choices: readonly string[]): string {
  return `one of ${choices.map((each) => `'${each}'`).join(', ')}`;
}

function shown(value: unknown): string {
  if (typeof value === 'string') return JSON.stringify(value);
  if (value instanceof Promise) return 'a promise';
  if (typeof value === 'object' && value !== null)
    return Array.isArray(value) ? 'an array' : 'an object';
  return typeof value === 'function' ? 'a function' : String(value);
}

const DIRECTIONS: readonly CutDirection[] = ['both', 'oneWay'];
const MODES: readonly CutMode[] = ['all', 'packets', 'streams'];

/** Outside this range, a virtual day accumulates over a microsecond of rounding error, or overflows. */
const SLOWEST = 1e-6;
const FASTEST = 1e6;

/** @throws StateError with `ERR_ARGUMENT_INVALID` */
export function checkDateOffset(name: string, ms: number): void {
  checkArgument(Number.isSafeInteger(ms), name, ms, 'a whole number of milliseconds');
}
