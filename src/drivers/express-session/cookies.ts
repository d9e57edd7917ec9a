import type { SessionData } from 'express-session';

import { nodeDate } from '../../runtime/node/index.ts';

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
  /** The other attributes that a save would store, and their values. An object is given as its JSON. */
  readonly names: readonly string[];
  readonly values: readonly unknown[];
}

/** express-session reads the clock twice to set `originalMaxAge`, which therefore drifts by milliseconds. */
const MIN_DRIFT_MS = 20;
const MAX_DRIFT_MS = 1_000;
const DRIFT_SHARE = 0.01;

export function cookieOf(data: SessionData): Cookie {
  return (data as { cookie?: Cookie | null }).cookie ?? {};
}

export function settingsOf(cookie: Cookie): CookieSettings {
  const { expires, originalMaxAge } = cookie;
  const stored = (cookie.toJSON?.() ?? cookie) as Record<string, unknown>;
  // express-session sends the cookie again after a change if `expires` is false, but not if it is null.
  const names = ['expires'];
  const values: unknown[] = [expires === false];
  for (const name in stored) {
    const value = stored[name];
    if (value === undefined || typeof value === 'function') continue;
    if (name === 'expires' || name === 'maxAge' || name === 'originalMaxAge') continue;
    names.push(name);
    values.push(typeof value === 'object' ? JSON.stringify(value) : value);
  }
  return {
    lifeMs: Number.isFinite(originalMaxAge) ? Number(originalMaxAge) : Infinity,
    names,
    values,
  };
}

export function haveSameLife(a: CookieSettings, b: CookieSettings): boolean {
  const shareMs = DRIFT_SHARE * Math.min(a.lifeMs, b.lifeMs);
  const driftMs = Math.max(MIN_DRIFT_MS, Math.min(shareMs, MAX_DRIFT_MS));
  return a.lifeMs === b.lifeMs || Math.abs(a.lifeMs - b.lifeMs) <= driftMs;
}

export function areSame(a: CookieSettings, b: CookieSettings): boolean {
  return (
    a.names.length === b.names.length &&
    a.names.every((name, at) => Object.is(a.values[at], b.values[b.names.indexOf(name)])) &&
    haveSameLife(a, b)
  );
}

/**
 * The time that a cookie has left, or undefined if it ends with the browser. In Fastify, `cookie.expires = null` keeps
 * `originalMaxAge`, so the session still ends after that time.
 */
export function leftMsOf(cookie: Cookie, date: number): number | undefined {
  const { maxAge } = cookie;
  if (Number.isFinite(maxAge)) return maxAge as number;
  return [dateOf(cookie) - date, cookie.originalMaxAge].find(Number.isFinite) as number | undefined;
}

export function endsWithBrowser(cookie: Cookie): boolean {
  return !Number.isFinite(cookie.originalMaxAge) && leftMsOf(cookie, 0) === undefined;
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
