import type { UsageWarner } from '../../runtime/index.ts';
import { inContext, isThenable, refusePromise, tolerateFields } from '../../runtime/index.ts';
import type { MemberlistDelegates } from './delegates.ts';

type Hook = (...args: unknown[]) => unknown;
type Hooks = Readonly<Record<string, Hook | undefined>>;

/** Hooks whose result is not used, so they may be async. */
const NOTICES = [
  'onUserMessage',
  'mergeRemoteState',
  'onJoin',
  'onLeave',
  'onUpdate',
  'onPingComplete',
];
const GROUPS = ['user', 'observer', 'admission', 'ping'] as const;

/**
 * Wraps the application's delegates, so that their hooks run in the async context of this call, and no promise that
 * they return goes unhandled. An error that a hook throws still reaches the component that called it, which handles it.
 */
export function hostDelegates(
  given: MemberlistDelegates,
  onRejection: (hook: string, error: unknown) => void,
): MemberlistDelegates {
  const call = inContext((hooks: Hooks, name: string, args: unknown[]): unknown => {
    const result = hooks[name]?.(...args);
    if (!NOTICES.includes(name)) return refusePromise(name, result);
    if (isThenable(result)) result.then(undefined, (error: unknown) => onRejection(name, error));
    return undefined;
  });
  // Hooks are looked up at each use, because a delegate may be an instance of a class, or change.
  const wrap = (hooks: Hooks): Hooks =>
    new Proxy(
      {},
      {
        get: (_, name: string) => hooks[name] && ((...args: unknown[]) => call(hooks, name, args)),
      },
    );
  const groups = GROUPS.map((name) => [name, given[name] && wrap(given[name] as Hooks)]);
  return { ...given, ...Object.fromEntries(groups) } as MemberlistDelegates;
}

/**
 * Checks the application's delegates for misspelt names.
 *
 * @throws StateError with `ERR_ARGUMENT_INVALID` for a misspelling of `admission` or its hooks, because ignoring it
 * would admit every node
 */
export function checkDelegates(given: MemberlistDelegates, warn: UsageWarner): void {
  tolerateFields({ what: 'delegates', known: GROUPS, decisive: ['admission'] }, given, warn);
  const known = ['admitMember', 'admitMerge'];
  // Unknown fields raise no warning here, because a delegate may have fields for its own use.
  tolerateFields({ what: 'admission', known, decisive: known }, given.admission, {
    usage: () => undefined,
  });
}
