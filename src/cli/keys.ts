import type { FileStore, Terminal } from '../runtime/index.ts';
import { fileText } from '../runtime/index.ts';
import { parseKeyFile } from '../memberlist/index.ts';
import { EXIT, Failure } from './failure.ts';
import type { Options } from './options.ts';

/** The keys and label that a client must share with the cluster. */
export interface Secrets {
  readonly keys: readonly Uint8Array[];
  readonly label: string;
}

/**
 * Reads keys from a file or standard input. Accepts a member's key file, or an environment file
 * with a line such as `CLUSTER_KEY=…`.
 *
 * @throws Failure with the line number, never the line's content
 */
export async function readSecrets(
  { keyFile, label }: Options,
  terminal: Terminal,
  files: FileStore,
): Promise<Secrets> {
  if (keyFile === null) return { keys: [], label: label ?? '' };
  const source = keyFile === '-' ? 'standard input' : keyFile;
  try {
    const text =
      keyFile === '-' ? fileText(await terminal.readInput()) : await read(keyFile, terminal, files);
    const lines = text.split('\n').map(valueOfVariable);
    const told = lines.flatMap((line) => /^\s*cluster\s+(".*")\s*$/.exec(line)?.[1] ?? []);
    const cluster = label ?? (told[0] === undefined ? '' : String(JSON.parse(told[0])));
    const { ring } = parseKeyFile(lines.join('\n'), { label: cluster, lengths: KEY_LENGTHS });
    return { keys: ring.map(({ bytes }) => bytes), label: cluster };
  } catch (error) {
    if (error instanceof Failure) throw error;
    throw new Failure(EXIT.usage, `no key from ${source}: ${(error as Error).message}`);
  }
}

async function read(path: string, terminal: Terminal, files: FileStore): Promise<string> {
  return new Promise((resolve, reject) => {
    files.read(path, (error, text, doubt) => {
      if (doubt !== undefined) terminal.tell(`warning: ${doubt}`);
      if (error !== null) reject(new Failure(EXIT.usage, error.message));
      else if (text === null) reject(new Failure(EXIT.usage, `there is no file ${path}`));
      else resolve(text);
    });
  });
}

/** Extracts the value of a key variable and drops other variables. Base64 padding is not an assignment. */
function valueOfVariable(line: string): string {
  const [, name, value] = /^\s*(?:export\s+)?([A-Za-z_]\w*)=([^=].*)$/.exec(line) ?? [];
  if (name === undefined || value === undefined) return line;
  return /key/i.test(name) ? value : '';
}

/** Covers both wire formats, because the cluster's format is not known yet. */
const KEY_LENGTHS = [16, 24, 32];
