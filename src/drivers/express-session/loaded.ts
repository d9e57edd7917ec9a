import type { Cookie, CookieSettings } from './cookies.ts';

/** What a session was when a request loaded it. That tells an outdated cookie from one that the request has changed. */
export interface Loaded {
  readonly settings: CookieSettings;
  /** The deadline of the session's entry, or 0 if that is unknown. */
  readonly deadline: number;
}

/** A base class that returns an object makes its subclass add its fields to that object. */
const OnObject: new (object: object) => object = function (object: object): object {
  return object;
} as never;

/**
 * Keeps a {@link Loaded} in a private field of a cookie, where no other code can see or copy it. A `WeakMap` would do the
 * same, but two new keys for each request slow down every garbage collection.
 */
export class LoadedCookies extends OnObject {
  #loaded: Loaded | undefined;

  static get(cookie: Cookie): Loaded | undefined {
    return typeof cookie === 'object' && #loaded in cookie ? cookie.#loaded : undefined;
  }

  static set(cookie: Cookie, loaded: Loaded): void {
    (#loaded in cookie ? cookie : new LoadedCookies(cookie)).#loaded = loaded;
  }
}
