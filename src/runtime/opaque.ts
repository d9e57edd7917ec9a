/**
 * Marks a parameter of a public constructor that only the library can supply. The published declarations say `object`
 * instead (`scripts/build/declarations.ts`), so that they need not describe the internals behind `T`.
 */
export type Opaque<T extends object> = T;
