import { spawn } from 'node:child_process';
import { appendFileSync } from 'node:fs';

/*
 * Runs in Windows' Node, and starts another with pipes as its output. Under Wine, Node cannot write to a pipe or a file
 * that it inherits from Linux.
 *
 *   wine node.exe launcher.ts OUTPUT_FILE ARGUMENTS...
 */

const [outputFile = '', ...args] = process.argv.slice(2);
const child = spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'pipe'] });
const keep = (bytes: Buffer): void => appendFileSync(outputFile, bytes);
child.stdout.on('data', keep);
child.stderr.on('data', keep);
child.on('close', (code) => process.exit(code ?? 1));
