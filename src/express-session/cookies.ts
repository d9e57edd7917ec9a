import type { SessionData } from 'express-session';

import { nodeDate } from '../runtime/node/index.ts';

/*
 * A session's cookie says how long the session lives. It is an object of express-session or @fastify/session, or what
 * JSON has made of one. Its `expires` is a date, or else null or false for a cookie that ends with the browser.
 */

/** The fields of a cookie that concern the store. */
export interface Cookie {
  readonly maxAge?: unknown;
  readonly expires?: unknown;
  readonly originalMaxAge?: unknown;
  readonly toJSON?: () => object;
}

/** What a request can change in a cookie. The date is left out, because it moves with every request. */
export interface CookieSettings {
  /** Infinity if the cookie ends with the browser. */
  readonly lifeMs: number;
  /** The other attributes that a save would store. An object among them is given as its JSON. */
  readonly attributes: ReadonlyMap<string, unknown>;
}

/** express-session reads the clock twice to set `originalMaxAge`, which therefore drifts by milliseconds. */
const MIN_DRIFT_MS = 20;
const MAX_DRIFT_MS = 1_000;
const DRIFT_SHARE = 0.01;
const TIME_FIELDS = new Set(['expires', 'maxAge', 'originalMaxAge']);

export function cookieOf(data: SessionData): Cookie {
  return (data as { cookie?: Cookie | null }).cookie ?? {};
}

export function settingsOf(cookie: Cookie): CookieSettings {
  const { expires, originalMaxAge } = cookie;
  const stored = (cookie.toJSON?.() ?? cookie) as Record<string, unknown>;
  // express-session sends the cookie again after a change if `expires` is false, but not if it is null.
  const attributes = new Map<string, unknown>().set('expires', expires === false);
  for (const name of Object.keys(stored)) {
    const value = stored[name];
    if (value === undefined || typeof value === 'function' || TIME_FIELDS.has(name)) continue;
    attributes.set(name, typeof value === 'object' ? JSON.stringify(value) : value);
  }
  return {
    lifeMs: Number.isFinite(originalMaxAge) ? Number(originalMaxAge) : Infinity,
    attributes,
  };
}

export function haveSameLife(a: CookieSettings, b: CookieSettings): boolean {
  const shareMs = DRIFT_SHARE * Math.min(a.lifeMs, b.lifeMs);
  const driftMs = Math.max(MIN_DRIFT_MS, Math.min(shareMs, MAX_DRIFT_MS));
  return a.lifeMs === b.lifeMs || Math.abs(a.lifeMs - b.lifeMs) <= driftMs;
}

export function areSame(a: CookieSettings, b: CookieSettings): boolean {
  for (const [name, value] of a.attributes)
    if (!Object.is(value, b.attributes.get(name))) return false;
  return a.attributes.size === b.attributes.size && haveSameLife(a, b);
}

/** The time that a cookie has left, or undefined if it ends with the browser. */
export function leftMsOf(cookie: Cookie, date: number): number | undefined {
  const times = [cookie.maxAge, dateOf(cookie) - date, cookie.originalMaxAge];
  return times.find(Number.isFinite) as number | undefined;
}

/** Moves the date of a stored cookie to the deadline of its entry, if touches have extended that. */
export function withDeadline(data: SessionData, deadline = 0): SessionData {
  const cookie = cookieOf(data);
  if (deadline > dateOf(cookie) + MIN_DRIFT_MS)
    Object.assign(cookie, { expires: nodeDate(deadline)?.toISOString() });
  return data;
}

/** @returns NaN if the cookie has no date */
function dateOf({ expires }: Cookie): number {
  if (typeof expires === 'string') return Date.parse(expires);
  return expires ? Number(expires) : NaN;
}
