import type { UsageWarner } from '../../runtime/index.ts';
import { isNear } from '../../runtime/index.ts';

/** Options of {@link Network.leave}. */
export interface LeaveOptions {
  /**
   * Whether to drop the network's lasting entries at once, also from the tables file, instead of staying
   * their keeper. Members that stay keep theirs. If none stays, this wipes the network, also on its keepers.
   *
   * @defaultValue false
   */
  readonly forget?: boolean | undefined;
}

/**
 * Whether the argument of `leave()` asks to forget the network. Programs pass `leave` itself as an event listener, so
 * the argument may be any event, and must never cause an error. A warning is raised only if the caller seems to have
 * meant the option: `forget` is not a boolean, or a field's name looks like a misspelling of it.
 */
export function asksToForget(argument: unknown, warn: UsageWarner): boolean {
  if (typeof argument !== 'object' || argument === null) return false;
  const { forget } = argument as { readonly forget?: unknown };
  if (typeof forget === 'boolean') return forget;
  if (Object.getPrototypeOf(argument) !== Object.prototype) return false;
  const option =
    forget === undefined
      ? Object.keys(argument).find(
          (key) => key !== 'forget' && isNear('forget', key.toLowerCase(), 1),
        )
      : 'forget';
  if (option !== undefined) {
    const text = `leave: '${option}' is ignored; to forget the network, pass { forget: true }`;
    warn.usage(text, { call: 'leave', option });
  }
  return false;
}
