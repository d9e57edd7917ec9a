import { availableParallelism } from 'node:os';

export const HELP = `npm run test:interop -- [options]

  --quick           run each scenario once, rotating through builds, modes and roles
  --sample          run the fixed sample of rows that every change must pass
  --rest            run what a release adds: the other rows of --quick, and each mode on the newest builds
  --only WORDS      run only rows whose title has all these words (case-sensitive); repeatable
  --skip WORDS      skip rows whose title has any of these words
  --list            print the rows and exit
  --jobs N          concurrent rows, 1 or more; default: two per core, 2 to 8. Use 1 for timings
  --retries N       retry a failed row up to N times and report each retry; default 0
  --where-possible  report a row with missing prerequisites as NOT RUN instead of failed
  --no-install      do not install missing programs with apt-get (the default when root)
  --verbose         print the logs of passing rows too
  --help            print this help

Exit codes: 0 all passed, 1 some failed or the options are wrong, 2 nothing ran.`;

/** An invalid command line. */
export class NotUnderstood extends Error {}

/** The parsed command line. */
export interface Options {
  readonly isQuick: boolean;
  readonly isSample: boolean;
  readonly isRest: boolean;
  readonly isList: boolean;
  readonly isLenient: boolean;
  readonly isInstalling: boolean;
  readonly isVerbose: boolean;
  readonly only: readonly string[];
  readonly skip: readonly string[];
  readonly jobs: number;
  readonly retries: number;
}

const FLAGS: readonly string[] = [
  '--quick',
  '--sample',
  '--rest',
  '--list',
  '--where-possible',
  '--no-install',
  '--verbose',
];

/**
 * Reads the command line.
 *
 * @throws NotUnderstood that names the word
 */
export function readOptions(words: readonly string[]): Options {
  const only: string[] = [];
  const skip: string[] = [];
  const numbers = new Map([
    ['--jobs', Math.min(8, Math.max(2, 2 * availableParallelism()))],
    ['--retries', 0],
  ]);
  const flags = new Set<string>();
  for (let at = 0; at < words.length; at += 1) {
    const word = words[at] ?? '';
    const next = words[at + 1] ?? '';
    if (FLAGS.includes(word)) {
      flags.add(word);
      continue;
    }
    at += 1;
    const named = next.split(/\s+/).filter(Boolean);
    const isNamed = named.length > 0 && !next.startsWith('--');
    const least = word === '--jobs' ? 1 : 0;
    if (word === '--only' && isNamed) only.push(...named);
    else if (word === '--skip' && isNamed) skip.push(...named);
    else if (numbers.has(word) && next !== '' && Number(next) >= least) {
      numbers.set(word, Number(next));
    } else throw new NotUnderstood(`not understood: ${word} ${next}`.trimEnd());
  }
  return {
    isQuick: flags.has('--quick'),
    isSample: flags.has('--sample'),
    isRest: flags.has('--rest'),
    isList: flags.has('--list'),
    isLenient: flags.has('--where-possible'),
    isInstalling: !flags.has('--no-install'),
    isVerbose: flags.has('--verbose'),
    only,
    skip,
    jobs: numbers.get('--jobs') ?? 1,
    retries: numbers.get('--retries') ?? 0,
  };
}
