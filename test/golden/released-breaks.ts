/** A change that programs of the last release notice. */
export interface Break {
  /** Words of its step in docs/run/upgrading.md. */
  readonly step: string;
  /** The generated uses that no longer compile, as `entry: function, form (mode)`. See `released-fakes/`. */
  readonly uses?: RegExp;
  /** The compiler's errors in the release's examples, manual and imports. See `released-programs.ts`. */
  readonly errors?: RegExp;
  /** The names of the release's tests that fail, and its programs' new warnings. See `released-behaviour.ts`. */
  readonly failures?: RegExp;
}

/** Every pattern must match something, so empty this list when a newer release is pinned. */
export const BREAKS: readonly Break[] = [
  {
    step: 'An import from `networkdb/codec` fails, or `wire.streams` is missing',
    errors: /names\.ts.*(codec\/public|networkdb\/codec)"/,
    uses: /^networkdb\/codec: /,
    failures: /^(every entry point works on \w+|runtimes)$/,
  },
];

/** @returns each finding that no break explains, and a line for each break that explains none */
export function unexplained(
  kind: 'uses' | 'errors' | 'failures',
  findings: readonly string[],
  breaks = BREAKS,
): string[] {
  const patterns = breaks.flatMap((each) => each[kind] ?? []);
  const matches = (pattern: RegExp, finding: string): boolean =>
    pattern.test(finding.split('\n', 1).join());
  return [
    ...findings.filter((finding) => !patterns.some((pattern) => matches(pattern, finding))),
    ...patterns
      .filter((pattern) => !findings.some((finding) => matches(pattern, finding)))
      .map((pattern) => `${pattern} is listed in released-breaks.ts, but nothing breaks so`),
  ];
}
