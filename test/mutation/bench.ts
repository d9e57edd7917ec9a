import { cpSync, existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve, sep } from 'node:path';
import { pathToFileURL } from 'node:url';

import type { Outcome } from '../runner/run-group.ts';
import { runGroup } from '../runner/run-group.ts';
import { compiled } from './mutants.ts';
import type { Reach } from './probe.ts';
import { RECORD_VARIABLE } from './probe.ts';

const BUILD = '.test-dist';
const FOLDERS = ['src', 'test', 'testkit', 'sim', 'benchmarks', 'examples'];

/** What one test file did with probes in the source. */
export interface Survey {
  /** How long each test that passed has run, by name. */
  readonly passed: ReadonlyMap<string, number>;
  readonly reaches: readonly Reach[];
  readonly failures: readonly string[];
}

/** A copy of the compiled project, in which files can be changed and tests run. The real build is never touched. */
export class Bench {
  readonly #home: string;

  constructor(number: number) {
    this.#home = join(BUILD, `mutants-${process.pid}-${number}`);
    for (const name of FOLDERS)
      cpSync(join(BUILD, name), join(this.#home, name), { recursive: true });
  }

  /** Compiles other text in place of a source file. */
  replace(path: string, text: string): void {
    writeFileSync(join(this.#home, path.replace(/\.ts$/, '.js')), compiled(path, text));
  }

  /** Like `replace`, for text that calls `$reached`. */
  replaceWithProbed(path: string, text: string): void {
    this.replace(
      path,
      `import { reached as $reached } from '${this.#url('mutation/probe.js')}';\n${text}`,
    );
  }

  restore(path: string): void {
    const built = path.replace(/\.ts$/, '.js');
    cpSync(join(BUILD, built), join(this.#home, built));
  }

  /** Runs a test file, and returns what its tests reached. @param file - below `test/`, compiled */
  async survey(file: string): Promise<Survey> {
    const record = resolve(this.#home, 'reached.jsonl');
    rmSync(record, { force: true });
    const passed = new Map<string, number>();
    const start = `process.env.${RECORD_VARIABLE} = ${JSON.stringify(record)};`;
    const module = this.#module(['mutation/name-tests.js', file], start);
    const patience = { testMs: 300_000, exitMs: 20_000 };
    const { failures } = await runGroup({ name: file, module }, [], patience, ({ name, ms }) => {
      if (ms !== undefined) passed.set(name, ms);
    });
    const lines = existsSync(record) ? readFileSync(record, 'utf8').trimEnd().split('\n') : [];
    return { passed, failures, reaches: lines.map((line) => JSON.parse(line) as Reach) };
  }

  /** Runs the tests with these names in some files. One that takes longer than `testMs` fails. */
  run(files: readonly string[], names: readonly string[], testMs: number): Promise<Outcome> {
    // The flag takes a regular expression, and slashes keep it from being read as anything else.
    const flags = names.map(
      (name) => `--test-name-pattern=/^${name.replace(/[^\w ]/g, escaped)}$/`,
    );
    const group = { name: files.join(', '), module: this.#module(files) };
    return runGroup(group, flags, { testMs, exitMs: 10_000 });
  }

  remove(): void {
    rmSync(this.#home, { recursive: true, force: true });
  }

  /** Writes a module that runs `start`, and then imports files below `test/`. @returns its path */
  #module(files: readonly string[], start = ''): string {
    const first = join(this.#home, 'first.js');
    const module = join(this.#home, 'group.js');
    const imports = ['runner/setup.js', ...files].map((file) => `import '${this.#url(file)}';`);
    writeFileSync(first, start);
    writeFileSync(module, ["import './first.js';", ...imports].join('\n'));
    return module;
  }

  #url(file: string): string {
    return pathToFileURL(resolve(this.#home, 'test', file.replaceAll('/', sep))).href;
  }
}

function escaped(character: string): string {
  return `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;
}
