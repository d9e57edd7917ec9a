import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { Child } from '../../testkit/child.ts';
import type { Order, Played } from './player.ts';
import { RECORD_VARIABLE } from './switches.ts';

/** A test that passes while all rules are on. */
export interface Witness {
  /** Below `test/`, compiled. */
  readonly file: string;
  /** Its position in that file. */
  readonly test: number;
  readonly name: string;
  readonly ms: number;
  readonly steps: number;
}

/** What the tests of one file reach while all rules are on. */
export interface Survey {
  /** The rules that were reached while the file loaded. They can affect all its tests. */
  readonly atLoad: readonly number[];
  readonly passed: readonly { readonly witness: Witness; readonly rules: readonly number[] }[];
  readonly failures: readonly string[];
}

/** The number of no rule. */
export const NONE = -1;

/** The failure of a test whose time is up. A busy machine can cause it too. */
export const TIMED_OUT = 'the test did not end in time';

const SURVEY_LIMIT_MS = 300_000;

/** Runs single tests of the copied project in a process, and replaces that process when it ends or gets stuck. */
export class Bench {
  readonly #home: string;
  readonly #record: string;
  #player: Child<Order, Played> | null = null;

  /** @param home - of the copy with switches */
  constructor(home: string, number: number) {
    this.#home = home;
    this.#record = join(home, `reached-${number}.txt`);
  }

  /** Runs each test of a file with all rules on. @param file - below `test/`, compiled */
  async survey(file: string): Promise<Survey> {
    const play = async (test?: number): Promise<Played & { readonly rules: number[] }> => {
      writeFileSync(this.#record, '');
      const order = {
        file,
        ...(test === undefined ? {} : { test }),
        rule: NONE,
        maxSteps: Infinity,
      };
      const played = await this.#play(order, SURVEY_LIMIT_MS, { [RECORD_VARIABLE]: this.#record });
      const rules = new Set(
        readFileSync(this.#record, 'utf8').split('\n').slice(0, -1).map(Number),
      );
      return { ...played, rules: [...rules] };
    };
    const { names, failure, rules: atLoad } = await play();
    const failures = failure === null ? [] : [`${file}: ${failure}`];
    const passed: Survey['passed'][number][] = [];
    for (const [test, name] of names.entries()) {
      const { failure, ms, steps, rules } = await play(test);
      if (failure === null) passed.push({ witness: { file, test, name, ms, steps }, rules });
      else failures.push(`${file}: ${name}: ${failure}`);
    }
    return { atLoad, passed, failures };
  }

  /** Runs a test with one rule off. One that takes far longer than it did with the rule fails. @returns its failure */
  async run({ file, test, ms, steps }: Witness, rule: number): Promise<string | null> {
    const order = { file, test, rule, maxSteps: 20 * steps + 200_000 };
    return (await this.#play(order, 20_000 + 10 * ms, {})).failure;
  }

  /** Ends the process, so that the next test finds nothing that an earlier one has loaded or changed. */
  reset(): void {
    this.#player?.kill();
    this.#player = null;
  }

  async #play(order: Order, limitMs: number, env: Record<string, string>): Promise<Played> {
    const command = [process.execPath, join(this.#home, 'test', 'mutation', 'player.js')];
    const player = (this.#player ??= new Child(command, { env, messages: 'ipc' }));
    const played = await player.ask(order, undefined, limitMs).catch((): Played => {
      const failure = player.isOver ? `its process has ended\n${player.tail()}`.trim() : TIMED_OUT;
      return { names: [], failure, ms: 0, steps: 0, isSpent: true };
    });
    if (played.isSpent) this.reset();
    return played;
  }
}
