import { appendFileSync, existsSync, readFileSync, truncateSync } from 'node:fs';

import type { Plain, Task } from './experiment.ts';
import { InputError } from '../../testkit/report/command.ts';
import { mustBeWritable } from '../../testkit/report/files.ts';

/**
 * Saves outcomes to a file, one per line, so that a long job can be resumed. An outcome is valid only for the code that
 * produced it, so lines from other commits are ignored, and nothing is saved with uncommitted changes.
 */

interface Line {
  /** The name of the experiment. */
  readonly board: string;
  readonly commit: string;
  readonly input: Plain;
  readonly outcome: Plain;
}

/** Where outcomes are kept. */
export interface KeepingOptions {
  readonly path: string;
  readonly experiment: string;
  /** The result of `commitHere`. */
  readonly commit: string;
  /** The part of an input to save. It must identify the input. Default: all of it. */
  readonly keptInput?: (input: Plain) => Plain;
}

/** Outcomes of one experiment at one commit. */
export class KeptOutcomes {
  /** Whether outcomes are saved. False if the commit is unknown or there are uncommitted changes. */
  readonly isWriting: boolean;
  readonly path: string;
  readonly #options: KeepingOptions;
  readonly #outcomes = new Map<string, Plain>();

  /**
   * Loads the file, ignoring a truncated last line.
   *
   * @throws InputError when the file cannot be written, or holds something else
   */
  constructor(options: KeepingOptions) {
    const { path, commit } = options;
    this.#options = options;
    this.path = path;
    this.isWriting = !commit.endsWith('+') && commit !== 'unknown';
    mustBeWritable('keep', path);
    if (existsSync(path)) this.#read(readFileSync(path, 'utf8'));
  }

  /** The saved outcome of a run, if any. */
  find(task: Task): Plain | undefined {
    return this.#outcomes.get(JSON.stringify(this.#inputOf(task)));
  }

  /** Saves an outcome immediately. */
  add(task: Task, outcome: Plain): void {
    const { path, experiment, commit } = this.#options;
    const input = this.#inputOf(task);
    this.#outcomes.set(JSON.stringify(input), outcome);
    if (!this.isWriting) return;
    appendFileSync(path, `${JSON.stringify({ board: experiment, commit, input, outcome })}\n`);
  }

  #inputOf({ input }: Task): Plain {
    return this.#options.keptInput?.(input) ?? input;
  }

  #read(text: string): void {
    const { path, experiment, commit } = this.#options;
    const lines = text.split('\n');
    const last = lines.pop() ?? '';
    if (!last.startsWith(BEGINNING) && !BEGINNING.startsWith(last)) {
      throw new InputError(`--keep: ${path} ends with data that is not an outcome`);
    }
    for (const [at, each] of lines.entries()) {
      const line = lineOf(each);
      if (line === null) {
        throw new InputError(`--keep: ${path} has an invalid outcome on line ${at + 1}`);
      }
      if (line.board !== experiment || line.commit !== commit) continue;
      this.#outcomes.set(JSON.stringify(line.input), line.outcome);
    }
    // Remove a partial last line, or the next line would be appended to it.
    const wholeBytes = Buffer.byteLength(text) - Buffer.byteLength(last);
    if (last !== '' && this.isWriting) truncateSync(path, wholeBytes);
  }
}

/** The prefix of every line. */
const BEGINNING = '{"board":"';

function lineOf(text: string): Line | null {
  try {
    const line = JSON.parse(text) as Partial<Line> | null;
    const isLine = typeof line?.board === 'string' && typeof line.commit === 'string';
    return isLine && line.outcome !== undefined ? (line as Line) : null;
  } catch {
    return null;
  }
}
