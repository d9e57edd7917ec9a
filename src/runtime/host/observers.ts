import { sharedState } from './shared-state.ts';

/*
 * A node prints its warnings unless somebody listens to them. A listener of the library's own only keeps them for
 * later, so it must not count.
 */

const observers = sharedState('observers 1', () => new WeakSet<object>());

/** Marks a listener as the library's own. @returns the listener */
export function asObserver<Listener extends object>(listener: Listener): Listener {
  observers.add(listener);
  return listener;
}

export function isObserver(listener: object): boolean {
  return observers.has(listener);
}
