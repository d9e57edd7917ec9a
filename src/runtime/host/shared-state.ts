/**
 * Returns state that all copies of this package in the process share. A bundler, a hot reload or two installed
 * versions can each load a module twice.
 *
 * @param name - ends in a number. Raise it when the state's shape changes, because the other copy may be another release
 * @param create - called by the first copy that asks
 */
export function sharedState<State extends object>(name: string, create: () => State): State {
  const holder = globalThis as Record<symbol, State | undefined>;
  return (holder[Symbol.for(`networkdb: ${name}`)] ??= create());
}
