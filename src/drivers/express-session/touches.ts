import type { LocalNode, Table } from '../../networkdb/index.ts';
import type { CookieSettings } from './cookies.ts';
import { cookieOf, haveSameLife, settingsOf } from './cookies.ts';
import { parseSession } from './format.ts';

/*
 * Extends sessions with touches, which move a deadline without a new write. A touch takes effect here at once, and
 * reaches the other members a moment later, in a batch.
 *
 * A member that saves the session in that moment does not know the new deadline, and a save beats a touch. So this
 * member remembers its latest touches, and repeats one that such a save has undone.
 */

/**
 * A session with less time left could expire on another member before a batch arrives, so its touch is sent at once.
 */
const NEAR_END_MS = 60_000;

/** How long a touch is remembered: the delay of its batch, and as long again for it and a concurrent save to travel. */
const REMEMBERED_MS = 500;

interface RecentTouch {
  readonly madeAt: number;
  readonly expiresAt: number;
  /** The session as it was extended. */
  readonly text: string;
}

/** The touches that one member makes. */
export class Touches {
  readonly #node: LocalNode;
  readonly #live: Table<string>;
  /** By the key of their session. The oldest come first. */
  readonly #latest = new Map<string, RecentTouch>();

  constructor(node: LocalNode, live: Table<string>) {
    this.#node = node;
    this.#live = live;
  }

  /** Extends a session to `ttlMs` after `date`, if this member holds it. */
  extend(key: string, ttlMs: number, date: number): void {
    const touch = (): void => void this.#live.touch(key, { ttlMs });
    const held = this.#live.get(key, { detail: true });
    const mayWait = held !== undefined && (held.expiresAt ?? 0) - date >= NEAR_END_MS;
    if (!mayWait) return touch();
    this.#node.collectTouches(touch);
    const madeAt = this.#node.clock.now();
    this.#forgetOld(madeAt);
    this.#latest.delete(key);
    this.#latest.set(key, { madeAt, expiresAt: date + ttlMs, text: held.value });
  }

  /** Call this when this member saves a session. That save knows of the touch, so its deadline holds. */
  savedHere(key: string): void {
    this.#latest.delete(key);
  }

  /**
   * Call this when a session has changed. Repeats a recent touch that the change has undone, unless the save gave the
   * cookie a different lifetime.
   */
  changed(key: string, deadline: number): void {
    const recent = this.#latest.get(key);
    if (recent === undefined || deadline >= recent.expiresAt) return;
    this.#forgetOld(this.#node.clock.now());
    const text = this.#latest.has(key) ? this.#live.get(key) : undefined;
    if (text !== undefined && haveSameLife(settingsIn(text), settingsIn(recent.text)))
      this.#live.touch(key, { expiresAt: recent.expiresAt });
  }

  #forgetOld(now: number): void {
    for (const [key, { madeAt }] of this.#latest) {
      if (now - madeAt < REMEMBERED_MS) return;
      this.#latest.delete(key);
    }
  }
}

function settingsIn(text: string): CookieSettings {
  return settingsOf(cookieOf(parseSession(text)));
}
