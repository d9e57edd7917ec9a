import type { Seeds } from '../../memberlist/index.ts';
import { checkFields, StateError, TransportError } from '../../runtime/index.ts';
import { nodeFiles } from '../../runtime/node/index.ts';
import { checkInterval, every } from './every.ts';
import { readableSeeds, splitSeeds } from './written-seeds.ts';

const MAX_WARNINGS = 20;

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
    const find = async (): Promise<readonly string[]> => {
      const text = await readText(path, (doubt) => node.warn(doubt, { source: path }), files);
      // A wrong file would otherwise raise a warning for each of its words, at every read.
      let faults = 0;
      const warn: typeof node.warn = (...fault) => {
        if ((faults += 1) <= MAX_WARNINGS) node.warn(...fault);
      };
      const seeds = readableSeeds(splitSeeds(text), path, { ...node, warn });
      if (faults > MAX_WARNINGS)
        node.warn(`${path} has ${faults} invalid entries: is it a list of seeds?`, {
          source: path,
        });
      return seeds;
    };
    return every(everyMs, find)(node, signal);
  };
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
