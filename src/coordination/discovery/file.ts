import type { JoinTarget, Seeker, Seeds } from '../../cluster/index.ts';
import { withOrigin } from '../../cluster/index.ts';
import { checkFields, StateError, TransportError } from '../../runtime/index.ts';
import { nodeFiles } from '../../runtime/node/index.ts';
import { checkInterval, every } from './every.ts';
import { isAddressOrName, readableSeeds, splitSeeds } from './written-seeds.ts';

/** A wrong file would otherwise raise a warning for each of its words, at every read. */
const MAX_WARNINGS = 20;
/** A longer file is parsed only if this much of it looks like a list of seeds. */
const START_LENGTH = 32_768;

/** How to follow a file. */
export interface FileOptions {
  /**
   * Milliseconds between reads of the file.
   *
   * @defaultValue 5000
   */
  readonly everyMs?: number;
}

/**
 * Reads addresses from a text file, one per line or comma-separated. `#` starts a comment.
 *
 * The file may change or appear later. Invalid entries are skipped with a warning that names the line.
 * A file that every user can write to is refused, and one that every user can read raises a warning.
 *
 * @throws ConfigError with `ERR_CONFIG_INVALID`; StateError with `ERR_ARGUMENT_INVALID`
 */
export function file(path: string, options: FileOptions = {}): Seeds {
  checkFields('file', options, ['everyMs']);
  const { everyMs = 5_000 } = options;
  checkInterval('everyMs', everyMs);
  if (typeof (path as unknown) !== 'string' || path === '') {
    throw new StateError('ERR_ARGUMENT_INVALID', 'file needs a path', { path });
  }
  const files = nodeFiles();
  return (node, signal) => {
    const find = async (): Promise<readonly JoinTarget[]> => {
      const text = await readText(path, (doubt) => node.warn(doubt, { source: path }), files);
      return withOrigin(seedsIn(text, path, node), { isDiscovered: false });
    };
    return every(everyMs, find)(node, signal);
  };
}

/** @throws TransportError with `ERR_FILE` if a long file is no list of seeds */
function seedsIn(text: string, path: string, node: Seeker): readonly string[] {
  const parse = (
    part: string,
  ): { seeds: readonly string[]; faults: Parameters<Seeker['warn']>[] } => {
    const faults: Parameters<Seeker['warn']>[] = [];
    const warn: Seeker['warn'] = (...fault) => void faults.push(fault);
    const seeds = readableSeeds(splitSeeds(part), path, { ...node, warn }, isAddressOrName);
    return { seeds, faults };
  };
  if (text.length > START_LENGTH && parse(text.slice(0, START_LENGTH)).faults.length > MAX_WARNINGS)
    throw new TransportError(
      'ERR_FILE',
      `${path} is not a list of seeds: it starts with many invalid entries. Correct the path; the seeds stay as they are`,
      { path },
    );
  const { seeds, faults } = parse(text);
  for (const fault of faults.slice(0, MAX_WARNINGS)) node.warn(...fault);
  if (faults.length > MAX_WARNINGS)
    node.warn(`${path} has ${faults.length} invalid entries: is it a list of seeds?`, {
      source: path,
    });
  return seeds;
}

/**
 * @param onDoubt - called if the file is world-readable
 * @throws TransportError with `ERR_FILE`
 */
export function readText(
  path: string,
  onDoubt?: (doubt: string) => void,
  files: ReturnType<typeof nodeFiles> = nodeFiles(),
): Promise<string> {
  return new Promise((resolve, reject) => {
    files.read(path, (error, text, doubt) => {
      if (doubt !== undefined) onDoubt?.(doubt);
      if (error !== null) reject(error);
      else if (text === null)
        reject(new TransportError('ERR_FILE', `there is no file ${path}`, { path }));
      else resolve(text);
    });
  });
}
