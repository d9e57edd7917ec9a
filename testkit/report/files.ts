import { closeSync, existsSync, mkdirSync, openSync, rmSync } from 'node:fs';
import { dirname } from 'node:path';

import { InputError } from './command.ts';

/**
 * Checks that a file is writable before hours are spent on runs. Creates its folder if needed.
 *
 * @param option - the option's name, for the error message
 * @throws InputError if the file cannot be written
 * @remarks Leaves no new file behind.
 */
export function mustBeWritable(option: string, path: string): void {
  try {
    mkdirSync(dirname(path), { recursive: true });
    const wasThere = existsSync(path);
    closeSync(openSync(path, 'a'));
    if (!wasThere) rmSync(path);
  } catch (error) {
    throw new InputError(`--${option}: ${path} cannot be written: ${(error as Error).message}`);
  }
}
