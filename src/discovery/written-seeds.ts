import type { Seeker } from '../memberlist/index.ts';
import { parseJoinTarget } from '../memberlist/index.ts';

/** One entry of a seed list in text form. */
export interface WrittenSeed {
  readonly text: string;
  /** Starts at 1. */
  readonly line: number;
}

/** Splits a seed list on newlines, commas, semicolons and whitespace. `#` starts a comment. */
export function splitSeeds(text: string): readonly WrittenSeed[] {
  const lines = text.split('\n');
  return lines.flatMap((line, at) => {
    const entries = line.replace(/(^|\s)#.*/, '').split(/[\s,;]+/);
    return entries.filter((entry) => entry !== '').map((entry) => ({ text: entry, line: at + 1 }));
  });
}

/** Returns the valid addresses and host names. Warns about other entries with their line numbers. */
export function readableSeeds(
  seeds: readonly WrittenSeed[],
  source: string,
  node: Seeker,
): readonly string[] {
  return seeds.flatMap(({ text, line }) => {
    try {
      parseJoinTarget(text, node.port);
      return [text];
    } catch {
      const shown = JSON.stringify(withoutSecrets(text));
      node.warn(`${source}, line ${line}: ${shown} is not an address`, { source, line });
      return [];
    }
  });
}

/** Strips credentials from a URL for use in messages, even if `etcd:` or `//` is missing. */
export function withoutSecrets(text: string): string {
  return text.replace(/^((?:etcd:)?(?:https?:)?\/*).*@/i, '$1');
}
