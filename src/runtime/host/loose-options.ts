/**
 * Options as programs write them. An optional one may be `undefined`, as an unset environment variable is, also inside a
 * group and under `exactOptionalPropertyTypes`. The `logger` may be that of NestJS or Sentry.
 */
export type LooseOptions<Options> = {
  readonly [Name in keyof Options]: Name extends 'logger'
    ? Options[Name] | undefined | OtherLogger
    : undefined extends Options[Name]
      ? | Options[Name]
        | undefined
        | (NonNullable<Options[Name]> extends Group ? LooseOptions<Options[Name]> : never)
      : Options[Name];
};

/**
 * A logger of NestJS or Sentry. Its `warn` and `error` have no signature, because TypeScript gives an inline function no
 * parameter types if a union offers two. The absent `info` keeps those of `Logger` from an inline logger for NestJS.
 */
type OtherLogger = Record<'warn' | 'error', CallableFunction> &
  (Record<'log', (message: string) => unknown> | Record<'fmt', object>) & {
    readonly info?: CallableFunction | undefined;
  };

/** A group of options. `encryption` is an interface, which no `Record` matches. */
type Group = Readonly<Record<string, unknown>> | { readonly keyFile?: unknown };
