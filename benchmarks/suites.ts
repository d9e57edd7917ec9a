/** A benchmark with a program and options of its own. */
interface Suite {
  /** The compiled program, relative to this folder. */
  readonly path: string;
  /** Whether it measures the bundle in `dist/`. */
  readonly needsBuild?: true;
}

/** By the name that follows `npm run bench --`. */
export const SUITES: ReadonlyMap<string, Suite> = new Map([
  ['balancing', { path: 'balancing/main.js' }],
  ['core', { path: 'core/main.js', needsBuild: true }],
  ['discovery', { path: 'discovery/main.js', needsBuild: true }],
  ['drivers', { path: 'drivers/main.js' }],
  ['import', { path: 'import-time.js', needsBuild: true }],
  ['index', { path: 'indexes/main.js' }],
  ['lookups', { path: 'lookups/main.js' }],
  ['loss', { path: 'kernel-loss/main.js' }],
  ['proxy', { path: 'proxy/main.js', needsBuild: true }],
  ['rate-limit', { path: 'rate-limit/main.js' }],
  ['rehearsal', { path: 'rehearsal/main.js' }],
  ['sick-replica', { path: 'sick-replica/main.js' }],
  ['sizing', { path: 'sizing/main.js' }],
]);
