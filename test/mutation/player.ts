import '../runner/setup.ts';

import type { Declared } from './declarations.ts';
import { runTest, testsOf } from './declarations.ts';
import { setSwitches, stepsTaken } from './switches.ts';

/* The process that runs single tests on order. It stays alive between them, so that its code is loaded and optimised. */

/** Asks to load a test file and, if `test` is given, to run that one of its tests. */
export interface Order {
  /** Below `test/`, compiled. */
  readonly file: string;
  readonly test?: number;
  /** The rule to switch off, or -1 for none. */
  readonly rule: number;
  readonly maxSteps: number;
}

/** The answer to an order. */
export interface Played {
  /** The names of the file's tests. */
  readonly names: readonly string[];
  /** The first line of the error, or null if the test has passed. */
  readonly failure: string | null;
  readonly ms: number;
  readonly steps: number;
  /** Whether the process should be replaced: a failed test has left something running, or the heap is large. */
  readonly isSpent: boolean;
}

const MAX_HEAP_BYTES = 1024 ** 3;

const files = new Map<string, Declared[]>();
let fail: (error: unknown) => void = () => undefined;

async function play({ file, test, rule, maxSteps }: Order): Promise<Played> {
  setSwitches(rule, maxSteps);
  const resources = await countResources();
  let startedAt = performance.now();
  const work = async (): Promise<void> => {
    const tests = files.get(file) ?? (await testsOf(new URL(`../${file}`, import.meta.url).href));
    files.set(file, tests);
    startedAt = performance.now();
    const declared = tests[test ?? -1];
    if (declared !== undefined) await runTest(declared);
    // Node reports an unhandled rejection only at the end of the turn.
    await new Promise(setImmediate);
  };
  // Without the channel, the event loop runs dry when a test waits for something that can never happen.
  process.channel?.unref();
  const failure = await new Promise<string | null>((resolve) => {
    fail = (error): void => resolve(String(error).split('\n')[0] ?? '');
    work().then(() => resolve(null), fail);
  });
  process.channel?.ref();
  const hasLeftovers = failure !== null && (await countResources()) > resources;
  return {
    names: files.get(file)?.map(({ name }) => name) ?? [],
    failure,
    ms: performance.now() - startedAt,
    steps: stepsTaken(),
    isSpent: hasLeftovers || process.memoryUsage().heapUsed > MAX_HEAP_BYTES,
  };
}

/** Counts the open sockets and timers, always at the same point of a turn. */
async function countResources(): Promise<number> {
  await new Promise(setImmediate);
  return process.getActiveResourcesInfo().length;
}

process.on('uncaughtException', (error) => fail(error));
process.on('beforeExit', () => fail('the test waits for ever'));
process.on('disconnect', () => process.exit(0));
process.on('message', (order: Order) => void play(order).then((played) => process.send?.(played)));
