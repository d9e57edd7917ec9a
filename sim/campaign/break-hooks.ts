import type { InitializeHook, LoadHook } from 'node:module';

/**
 * Module loader hooks that disable a protocol rule by patching one compiled file of `src/` as it loads. They run in
 * their own thread and share no state with the program.
 */

/** A patch that disables one rule. */
export interface Breakage {
  readonly name: string;
  /** Compiled file below `src`. */
  readonly file: string;
  /** Must occur exactly once in the file. Differences in whitespace are ignored. */
  readonly find: string;
  readonly replace: string;
  /**
   * A seed that detects the missing rule, tried first. It may need updating when plans change. If almost no seed
   * detects it, this is the path of a test that does, relative to `test/`.
   */
  readonly noticedBy: number | string;
}

let breakage: Breakage | null = null;

export const initialize: InitializeHook<Breakage> = (given) => {
  breakage = given;
};

export const load: LoadHook = async (url, context, nextLoad) => {
  const loaded = await nextLoad(url, context);
  if (breakage === null || !url.endsWith(`/src/${breakage.file}`)) return loaded;
  const source = Buffer.from(loaded.source as Uint8Array).toString();
  const pattern = new RegExp(breakage.find.split(/\s+/).map(escaped).join('\\s+'), 'g');
  const count = source.match(pattern)?.length ?? 0;
  if (count !== 1)
    throw new Error(`"${breakage.find}" occurs ${count} times in ${breakage.file}, expected once`);
  const { replace } = breakage;
  return { ...loaded, source: source.replace(pattern, () => replace) };
};

function escaped(text: string): string {
  return text.replace(/[.*+?^${}()|[\]\\]/g, '\\$&');
}
