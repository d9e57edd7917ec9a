import type { Seeker } from '../../cluster/index.ts';
import { parseJoinTarget, seedMistake } from '../../cluster/index.ts';
import { canonicalHost, excerpt } from '../../runtime/index.ts';

/** One entry of a seed list in text form. */
export interface WrittenSeed {
  readonly text: string;
  /** Starts at 1. */
  readonly line: number;
}

/**
 * An entry ends at a separator, except inside a password: the pieces would be looked up and shown as hosts.
 * A password follows a scheme or a user, and runs to the last `@` before the next URL.
 */
const ENTRY =
  /(?!srv:)[a-z][\w.-]*:(?!\d+[\s,;])(?:(?![\s,;](?:etcd|https?|srv):).){0,2048}@[^\s,;]*|[^\s,;]+/gi;

/**
 * Splits a seed list on newlines, commas, semicolons and whitespace. `#` starts a comment. Quotes around a line or
 * an entry are dropped, because `docker --env-file` passes them on.
 */
export function splitSeeds(text: string): readonly WrittenSeed[] {
  const lines = text.split(/\r\n|[\n\r\u2028\u2029]/);
  return lines.flatMap((line, at) => {
    const entries = unquoted(line.replace(/(^|\s)#.*/, '').trim()).match(ENTRY) ?? [];
    return entries.map((entry) => ({ text: unquoted(entry), line: at + 1 }));
  });
}

/** Whether a list has any entry. `"$A,$B"` leaves only quotes and a comma if both variables are unset. */
export function namesSeeds(list: string | null): boolean {
  return splitSeeds(list ?? '').some(({ text }) => text !== '');
}

function unquoted(text: string): string {
  return /^"([^"]*)"$/.exec(text)?.[1] ?? /^'([^']*)'$/.exec(text)?.[1] ?? text;
}

/** Says what is wrong if an entry is only a port, as in `host 7946`. @param before - the entry before it */
export function portMistake(text: string, before: string | undefined): string | null {
  if (!/^:?\d{1,5}$/.test(text)) return null;
  const host = before !== undefined && /^[\w.-]*[\w]$/.test(before) ? excerpt(before) : 'HOST';
  return `${text} is a port without a host: write ${host}:${text.replace(':', '')}`;
}

/**
 * Returns the valid addresses and host names. Warns about other entries with their line numbers.
 *
 * @param isHost - a further test of each entry's host
 */
export function readableSeeds(
  seeds: readonly WrittenSeed[],
  source: string,
  node: Seeker,
  isHost: (host: string) => boolean = () => true,
): readonly string[] {
  return seeds.flatMap(({ text, line }, at) => {
    const mistake = portMistake(text, seeds[at - 1]?.text);
    if (mistake === null && isAddress(text, node.port, isHost)) return [text];
    const shown = maySecretBeIn(text) ? 'a URL' : JSON.stringify(excerpt(text));
    const problem = mistake ?? `${shown} ${seedMistake(text) ?? 'is not an address'}`;
    node.warn(`${source}, line ${line}: ${problem}`, { source, line });
    return [];
  });
}

/** Whether a text is an IP address, or could be a name in DNS. */
export function isAddressOrName(host: string): boolean {
  return canonicalHost(host) !== null || (DNS_NAME.test(host) && !BROKEN_IPV4.test(host));
}

const DNS_NAME = /^(?:(?!-)[\p{L}\p{M}\p{N}_-]{1,63}(?:\.|$))+$/u;
/** The system would read `10.0.5` as some other address. Docker's twelve digits for a container are a name. */
const BROKEN_IPV4 = /(?:^\d{1,11}|\.\d+)\.?$/;

function isAddress(text: string, port: number, isHost: (host: string) => boolean): boolean {
  try {
    if (!isHost(parseJoinTarget(text, port).host)) return false;
  } catch {
    return false;
  }
  // `user:pass/word@host` also parses, as a node's name and its host.
  return !/^[^:]*:.*@/.test(text);
}

/** Whether an invalid entry may hold a password. Nobody can tell where it is, so no part of it is shown. */
export function maySecretBeIn(text: string): boolean {
  return /@|\/\/|^(etcd|https?):/i.test(text);
}
