import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Entry, EventFields, Told } from '../../../sim/campaign/history/events.ts';
import { presenceLine, replyTo, SHARDS, TICKER } from '../../../sim/campaign/history/events.ts';
import { TODAY } from '../../../testkit/released-program.ts';
import { History } from '../../../sim/campaign/history/history.ts';
import { breachesOf, RULES } from '../../../sim/campaign/promises/index.ts';

/*
 * Each promise gets two made-up histories that differ in one point. Its check must accept the one and refuse the
 * other. In both, members a, b and c have been on one network for five seconds.
 */

const network = 'n';
const ALL = ['a', 'b', 'c'];

/** Writes a history, one event per millisecond. */
class Story {
  readonly history: History;
  #nowMs = 0;

  constructor(isPrompt = true, isCramped = false) {
    this.history = new History({
      reapEntryMs: 1_800_000,
      pushPullMs: 8_000,
      hasLinks: true,
      isCramped,
      isPrompt,
    });
    for (const life of ALL) this.start(life);
    this.wait(5_000);
  }

  tell(life: string, told: Told): void {
    this.history.add({ ...told, life, atMs: (this.#nowMs += 1) });
  }

  wait(ms: number): void {
    this.#nowMs += ms;
  }

  start(life: string, disk = life === 'a' ? 'disk' : null): void {
    this.tell(life, { kind: 'start', name: life, release: TODAY, disk });
    this.tell(life, { kind: 'member' });
    this.enter(life);
  }

  enter(life: string, isReady = true): void {
    this.tell(life, { kind: 'entering', network });
    this.tell(life, { kind: 'entered', network });
    if (isReady) this.tell(life, { kind: 'ready', network });
    this.tell(life, { kind: 'peers', network, names: ALL });
  }

  /** A member writes the key `k`, and reads it back. */
  set(life: string, table: string, value: string, more: Partial<EventFields['wrote']> = {}): Entry {
    const after = { key: 'k', value, owner: life, time: more.time ?? this.#nowMs };
    const { time } = after;
    const write = { network, table, key: 'k', value, time, before: null, after, isAlone: false };
    this.tell(life, { kind: 'wrote', ...write, ...more });
    return after;
  }

  delete(life: string, table: string, before: Entry): void {
    this.set(life, table, '', { value: null, before, after: null });
  }

  touch(life: string, before: Entry, ttlMs: number, after = before): void {
    const place = { network, table: 'denied', key: 'k' };
    this.tell(life, { kind: 'touched', ...place, before, after, isTouched: true, ttlMs });
  }

  saw(life: string, table: string, entry: Entry | null, previous: string | null = null): void {
    this.tell(life, { kind: 'saw', network, table, key: 'k', entry, previous });
  }

  read(
    life: string,
    tables: Record<string, Entry[]>,
    more: Partial<EventFields['read']> = {},
  ): void {
    this.tell(life, { kind: 'read', network, why: 'asked', peers: ALL, tables, ...more });
  }

  /** Every member reads for the last time. */
  rest(of: (life: string) => Partial<EventFields['read']>): void {
    this.tell('', { kind: 'rest' });
    for (const life of ALL) this.read(life, {}, { why: 'rest', ...of(life) });
  }

  flush(members: 'all' | 'majority', holders: string[], peers = ['b', 'c']): void {
    const size = members === 'majority' && { majorityOf: 3 };
    this.tell('a', { kind: 'flushing', network, id: 'f', members, ...size });
    this.tell('a', { kind: 'flushed', id: 'f', error: null, holders, peers });
  }

  warnOfEarlyWrite(life: string, key: string): void {
    this.tell(life, { kind: 'warned', code: 'WARN_BLIND_OVERWRITE', about: { network, key } });
  }

  /** Sender and receiver hear of a loss. */
  reportLoss(reason = 'gone'): void {
    this.tell('a', { kind: 'lost', from: 'a', to: 'b', reason });
    this.tell('b', { kind: 'lost', from: 'a', to: 'b', reason: 'missed' });
  }

  /** A member stops, and a process with its name enters the network. */
  restart(life: string): string {
    this.tell(life, { kind: 'end', isKilled: false });
    this.tell(`${life}~2`, { kind: 'start', name: life, release: TODAY, disk: null });
    this.enter(`${life}~2`);
    return `${life}~2`;
  }

  listen(life: string): void {
    this.tell(life, { kind: 'listening', network, channel: 'news', isSlow: false });
    this.wait(5_000);
  }

  send(id: string, to: string | null = null): void {
    this.tell('a', { kind: 'sending', network, channel: 'news', id, to });
    this.tell('a', { kind: 'sent', id, error: null });
  }

  receive(id: string): void {
    this.tell('b', { kind: 'received', network, channel: 'news', id, from: 'a' });
  }

  /** In a calm cluster, a member leaves the network on which another sends with `afterWrites`. */
  announceAndLose(life: string): void {
    this.tell('', { kind: 'calm' });
    this.tell('a', { kind: 'announcing', network, key: 'k' });
    this.tell(life, { kind: 'exited', network });
  }

  callSlow(member: string): void {
    const findings = [{ code: 'reader', member }];
    this.tell('', { kind: 'surveyed', verdict: 'DEGRADED', findings, apart: [] });
  }

  /** A member saves over the generation `first` of a session. */
  regenerate(life: string, id: string): void {
    this.load(life, id, 'first');
    this.tell(life, { kind: 'replaced', id, generation: 'first' });
  }

  load(life: string, id: string, generation: string): void {
    this.tell(life, { kind: 'presenting', network, id });
    this.tell(life, { kind: 'accepted', id, generation });
  }

  /** A member asks for a lock, for work of two steps. */
  lock(life: string, waitMs: number | null = null): void {
    this.tell(life, { kind: 'locking', id: life, lock: 'job', waitMs, steps: 2 });
  }

  work(life: string, step: number, revision = 1): void {
    this.tell(life, { kind: 'worked', id: life, lock: 'job', step, revision });
  }

  /** The member a registers a value, or none. */
  offer(value: string | null, check: EventFields['offered']['check'] = null): void {
    this.tell('a', { kind: 'offered', network, value, check, isJoining: false });
  }

  /** The subscriptions of some members report a list. */
  list(lives: string[], values: string[], suspected: string[] = []): void {
    for (const life of lives) this.tell(life, { kind: 'listed', network, values, suspected });
  }

  /** The subscription of b that fails open reports a list. */
  listOpenly(values: string[]): void {
    this.tell('b', { kind: 'listedOpenly', network, values });
  }

  /** New backends pass their checks, and then fail them. Their values are their names. */
  addFailing(lives: string[]): void {
    for (const life of lives) {
      const offer = { kind: 'offered', network, value: life, isJoining: false } as const;
      this.tell(life, { kind: 'start', name: life, release: TODAY, disk: null });
      this.enter(life);
      this.tell(life, { ...offer, check: 'passes' });
      this.list([life], [life]);
      this.tell(life, { ...offer, check: 'fails' });
    }
  }

  /** The runner lets the news spread. @param side - the members that are cut off */
  steady(side: string[] | null = null, forMs = 0): void {
    this.wait(5_000);
    this.tell('', { kind: 'steady', network, side, forMs });
  }

  /** One call of `run()` tries some members in turn. */
  tryOn(members: string[], { isRepeatable = true, isListed = true } = {}): void {
    for (const member of members) {
      this.tell('b', { kind: 'tried', network, id: 'r', value: `${member}: v`, isListed });
      if (isRepeatable) this.tell('b', { kind: 'repeatable', network, id: 'r' });
    }
  }

  /** All members agree, and list the instance `v` of a. */
  listEverywhere(check: EventFields['offered']['check'] = null): void {
    this.offer('v', check);
    this.list(ALL, ['v']);
    this.tell('', { kind: 'rest' });
    this.wait(5_000);
  }

  /** The member a withdraws, and b drops its instance in time. */
  withdraw(contacts: string[]): void {
    this.offer(null);
    this.tell('a', { kind: 'withdrawing', network, id: 'w' });
    this.list(['a', 'b'], []);
    this.tell('a', { kind: 'withdrew', network, id: 'w', contacts });
  }

  attemptJoin(key: string, isAdmitted: boolean): void {
    this.tell('', { kind: 'keysChanged', valid: ['new'], revoked: ['old'] });
    this.start('d');
    this.tell('d', { kind: 'given', keys: [key] });
    this.tell('d', { kind: 'knocked', isAdmitted, how: '' });
  }
}

/** By the name of the rule, and after a colon the way in which it is broken. */
const STORIES: Readonly<Record<string, (s: Story, isKept: boolean) => void>> = {
  'stored: the writer reads nothing': (s, isKept) => {
    s.set('a', 't0', 'v', isKept ? {} : { after: null });
  },
  'stored: an unchanged value gets a new time': (s, isKept) => {
    const before = s.set('a', 't0', 'v');
    s.set('a', 't0', 'v', { before, time: before.time + (isKept ? 0 : 1) });
  },
  'refused: the key changes': (s, isKept) => {
    const place = { network, table: 't0', key: 'k' };
    s.tell('a', { kind: 'misused', ...place, error: 'ERR_ENTRY_EXISTS', isUnchanged: isKept });
  },
  'genuine: an entry of another table': (s, isKept) => {
    s.read('b', { [isKept ? 't0' : 't1']: [s.set('a', 't0', 'v')] });
  },
  'watched: a change is missing': (s, isKept) => {
    if (isKept) s.saw('b', 't0', s.set('a', 't0', 'first'));
    s.saw('b', 't0', s.set('a', 't0', 'second'), 'first');
  },
  'followed: the last change is missing': (s, isKept) => {
    s.tell('b', { kind: 'following', network, table: 't0' });
    const entry = s.set('a', 't0', 'v');
    if (isKept) s.saw('b', 't0', entry);
    s.rest(() => ({ tables: { t0: [entry] } }));
  },
  'agreed: an entry differs': (s, isKept) => {
    const entry = s.set('a', 'settings', 'v');
    s.rest((life) => ({ tables: { settings: isKept || life !== 'c' ? [entry] : [] } }));
  },
  'agreed: a peer is missing': (s, isKept) => {
    s.rest(() => ({ peers: isKept ? ALL : ['a', 'b'] }));
  },
  'conflict: raised twice': (s, isKept) => {
    const conflict = { network, table: 't0', key: 'k', time: 1, winner: 'b', loser: 'a' };
    for (const life of ['a', isKept ? 'b' : 'a']) s.tell(life, { kind: 'conflict', ...conflict });
  },
  'delivered: everybody lacks a write': (s, isKept) => {
    const entry = s.set('a', 't0', 'v');
    s.rest(() => ({ tables: { t0: isKept ? [entry] : [] } }));
  },
  'quick: a write takes a minute': (s, isKept) => {
    s.tell('b', { kind: 'following', network, table: 't0' });
    s.wait(5_000);
    const entry = s.set('a', 't0', 'v');
    s.wait(isKept ? 10 : 60_000);
    s.saw('b', 't0', entry);
  },
  'hidden: the entry of a failed owner shows': (s, isKept) => {
    s.read('b', { t0: [s.set('a', 't0', 'v')] }, { peers: isKept ? ALL : ['b', 'c'] });
  },
  'own: an old value overrides a new one': (s, isKept) => {
    const [old, last] = [s.set('a', 't0', 'old'), s.set('a', 't0', 'new')];
    s.read('a', { t0: [isKept ? last : old] });
  },
  'steady: a live entry vanishes': (s, isKept) => {
    const entry = s.set('a', 't0', 'v');
    if (isKept) s.delete('a', 't0', entry);
    s.saw('b', 't0', null, 'v');
  },
  'steady: an entry vanishes before its owner restarts': (s, isKept) => {
    s.set('a', 't0', 'v');
    if (!isKept) s.saw('b', 't0', null, 'v');
    s.restart('a');
  },
  'deleted: an old batch comes again': (s, isKept) => {
    const entry = s.set('a', 't0', 'v');
    s.delete('a', 't0', entry);
    s.saw('b', 't0', null, 'v');
    s.read('b', { t0: [] });
    s.saw('b', 't0', isKept ? s.set('a', 't0', 'v') : entry);
  },
  'lasts: an entry goes with its writer': (s, isKept) => {
    const entry = s.set('a', 'settings', 'v');
    s.saw('b', 'settings', entry);
    if (isKept) s.delete('c', 'settings', entry);
    s.read('b', { settings: [] });
  },
  'lasts: a deleted entry returns': (s, isKept) => {
    const entry = s.set('a', 'settings', 'v');
    s.delete('a', 'settings', entry);
    s.read('a', { settings: isKept ? [] : [entry] });
  },
  'later: the earlier write wins': (s, isKept) => {
    const earlier = s.set('a', 'settings', 'earlier');
    s.wait(60_000);
    const later = s.set('b', 'settings', 'later');
    s.rest(() => ({ tables: { settings: [isKept ? later : earlier] } }));
  },
  'early: a default replaces a setting in silence': (s, isKept) => {
    s.set('a', 'settings', 'off');
    s.saw('a', 'settings', s.set('b', 'settings', 'default', { isAlone: true }), 'off');
    if (isKept) s.warnOfEarlyWrite('b', 'k');
  },
  'early: the only warning is about another key': (s, isKept) => {
    s.set('a', 'settings', 'off');
    s.saw('a', 'settings', s.set('b', 'settings', 'default', { isAlone: true }), 'off');
    s.warnOfEarlyWrite('c', isKept ? 'k' : 'other');
  },
  'early: the only warning is too old to have held back the next': (s, isKept) => {
    s.set('a', 'settings', 'off');
    s.warnOfEarlyWrite('a', 'k');
    s.wait(isKept ? 30_000 : 300_000);
    s.saw('a', 'settings', s.set('b', 'settings', 'default', { isAlone: true }), 'off');
  },
  'saved: the file lacks an old change': (s, isKept) => {
    s.set('a', 'settings', 'v');
    s.wait(isKept ? 100 : 10_000);
    s.tell('a', { kind: 'end', isKilled: true });
    s.start('d', 'disk');
    s.read('d', { settings: [] });
  },
  'expired: an entry outlives its deadline': (s, isKept) => {
    const entry = s.set('a', 'leases', 'v', { ttlMs: 2_000 });
    s.wait(isKept ? 1_000 : 3_000);
    s.read('b', { leases: [entry] });
  },
  'unexpired: an entry goes early': (s, isKept) => {
    s.set('a', 'leases', 'v', { ttlMs: 2_000 });
    s.wait(isKept ? 3_000 : 1_000);
    s.rest(() => ({ tables: { leases: [] } }));
  },
  'unexpired: an entry goes early, when the clock of its writer goes wrong': (s, isKept) => {
    if (isKept) s.tell('a', { kind: 'wrongClock' });
    s.set('a', 'leases', 'v', { ttlMs: 60_000 });
    s.tell('a', { kind: 'wrongClock' });
    s.rest(() => ({ tables: { leases: [] } }));
  },
  'expired: an entry outlives its touch': (s, isKept) => {
    const entry = s.set('a', 'denied', 'v', { ttlMs: 2_000 });
    s.touch('b', entry, 8_000);
    s.wait(isKept ? 7_000 : 9_000);
    s.read('c', { denied: [entry] });
  },
  'unexpired: a touch is lost': (s, isKept) => {
    const entry = s.set('a', 'denied', 'v', { ttlMs: 2_000 });
    s.touch('b', entry, 60_000);
    s.wait(5_000);
    s.rest(() => ({ tables: { denied: isKept ? [entry] : [] } }));
  },
  'touched: a touch writes the entry again': (s, isKept) => {
    const entry = s.set('a', 'denied', 'v', { ttlMs: 2_000 });
    s.touch('b', entry, 8_000, isKept ? entry : { ...entry, owner: 'b' });
  },
  'replaced: a shortened deadline is undone': (s, isKept) => {
    const entry = s.set('a', 'denied', 'long', { ttlMs: 3_600_000 });
    s.set('a', 'denied', 'brief', { ttlMs: 2_000 });
    s.wait(5_000);
    s.rest(() => ({ tables: { denied: isKept ? [] : [entry] } }));
  },
  'joined: half a table': (s, isKept) => {
    const entry = s.set('a', 't0', 'v');
    s.tell('b', { kind: 'exited', network });
    s.enter('b');
    s.read('b', { t0: isKept ? [entry] : [] }, { why: 'entered' });
  },
  'spared: a joiner lacks a flushed write': (s, isKept) => {
    s.tell('c', { kind: 'exited', network });
    s.tell('c', { kind: 'entering', network });
    const entry = s.set('a', 'settings', 'v');
    s.flush('all', ['b']);
    s.tell('c', { kind: 'entered', network });
    s.read('c', { settings: isKept ? [entry] : [] }, { why: 'entered' });
  },
  'holders: neither the value nor its successor': (s, isKept) => {
    s.set('a', 'settings', 'first');
    s.flush('majority', ['b']);
    s.read('b', { settings: isKept ? [s.set('a', 'settings', 'second')] : [] });
  },
  'holders: a forged tombstone that is older than the write': (s, isKept) => {
    const { key, time } = s.set('a', 'settings', 'v');
    s.tell('', { kind: 'forged', network, table: 'settings', key, time: isKept ? time : time - 1 });
    s.flush('majority', ['b']);
    s.read('b', { settings: [] });
  },
  'holders: the entries of an owner stay hidden long after its return': (s, isKept) => {
    for (const names of [['b', 'c'], ALL]) s.tell('b', { kind: 'peers', network, names });
    s.set('a', 't0', 'v');
    s.flush('majority', ['b']);
    s.wait(isKept ? 900 : 1_100);
    s.read('b', { t0: [] });
  },
  'enough: a majority of one': (s, isKept) => {
    s.flush('majority', isKept ? ['b'] : [], []);
  },
  'enough: all but one': (s, isKept) => s.flush('all', isKept ? ['b', 'c'] : ['b']),
  'handed: nobody has the last write': (s, isKept) => {
    const entry = s.set('a', 'settings', 'v');
    s.tell('a', { kind: 'leaving' });
    s.tell('a', { kind: 'left', error: null, members: ALL });
    s.read('b', { settings: [] });
    s.read('c', { settings: isKept ? [entry] : [] });
  },
  'handed: only a keeper has the last write': (s, isKept) => {
    const entry = s.set('a', 'settings', 'v');
    s.tell('c', { kind: 'exited', network });
    s.tell('a', { kind: 'leaving' });
    s.tell('a', { kind: 'left', error: null, members: ALL });
    s.read('b', { settings: [] });
    s.tell('c', { kind: 'kept', network, tables: { settings: isKept ? [entry] : [] } });
  },
  'handed: the last member wrote again after the delete that it saw': (s, isKept) => {
    const entry = s.set('c', 'settings', 'v');
    s.saw('c', 'settings', entry);
    s.delete('b', 'settings', entry);
    s.saw('c', 'settings', null, 'v');
    for (const life of ['a', 'b']) s.tell(life, { kind: 'exited', network });
    if (!isKept) s.set('c', 'settings', 'again');
    s.tell('c', { kind: 'leaving' });
    s.tell('c', { kind: 'left', error: null, members: [] });
  },
  'answered: a flush never ends': (s, isKept) => {
    if (isKept) s.flush('all', ['b', 'c']);
    else s.tell('a', { kind: 'flushing', network, id: 'f', members: 'all' });
  },
  'ordered: two messages change places': (s, isKept) => {
    for (const id of ['1', '2']) s.send(id);
    for (const id of isKept ? ['1', '2'] : ['2', '1']) s.receive(id);
  },
  'reported: only the receiver is told': (s, isKept) => {
    s.listen('b');
    s.tell('a', { kind: 'peers', network, names: ['a', 'c'] });
    s.send('1');
    s.tell('a', { kind: 'peers', network, names: ALL });
    for (const life of isKept ? ['a', 'b'] : ['b'])
      s.tell(life, { kind: 'lost', from: 'a', to: 'b', reason: 'gone' });
  },
  'reported: only the sender is told, although it had the right address again': (s, isKept) => {
    s.listen('b');
    s.tell('a', { kind: 'mistook', name: 'b', isMistaken: true });
    if (!isKept) s.tell('a', { kind: 'mistook', name: 'b', isMistaken: false });
    s.send('1');
    s.tell('a', { kind: 'lost', from: 'a', to: 'b', reason: 'gone' });
  },
  'reported: nobody is told of a message to an earlier process': (s, isKept) => {
    s.listen('b');
    s.tell('a', { kind: 'mistook', name: 'b', isMistaken: true });
    s.send('1');
    if (isKept) s.tell('a', { kind: 'lost', from: 'a', to: 'b', reason: 'gone' });
  },
  'reported: the only report is of drops on another channel': (s, isKept) => {
    s.listen('b');
    s.send('1');
    s.reportLoss(isKept ? 'silent' : 'full');
  },
  'reported: the only report is of an unread send()': (s, isKept) => {
    s.listen('b');
    s.send('1');
    s.reportLoss(isKept ? 'silent' : 'unread');
  },
  'reported: the only report comes long after the next message': (s, isKept) => {
    s.listen('b');
    s.send('1');
    s.send('2');
    s.receive('2');
    s.wait(isKept ? 1_000 : 10_000);
    s.reportLoss();
  },
  'doubted: nobody reports what a crashed sender has published': (s, isKept) => {
    s.listen('b');
    s.wait(2_000);
    s.send('1');
    s.tell('a', { kind: 'end', isKilled: true });
    if (isKept) s.tell('b', { kind: 'lost', from: 'b', to: 'b', reason: 'missed' });
  },
  'doubted: a joiner under a used name misses a message': (s, isKept) => {
    s.tell('b', { kind: 'end', isKilled: true });
    s.tell('d', { kind: 'start', name: 'b', release: TODAY, disk: null });
    s.tell('d', { kind: 'member' });
    s.enter('d', false);
    s.listen('d');
    s.wait(10_000);
    s.send('1');
    if (isKept) s.tell('d', { kind: 'lost', from: 'b', to: 'b', reason: 'missed' });
  },
  'unread: the sender is not told': (s, isKept) => {
    s.send('1', 'b');
    if (isKept) s.tell('a', { kind: 'lost', from: 'a', to: 'b', reason: 'gone' });
  },
  'prompt: a message takes a minute': (s, isKept) => {
    s.listen('b');
    s.send('1');
    s.wait(isKept ? 10 : 60_000);
    s.receive('1');
  },
  'once: a refused request has run': (s, isKept) => {
    s.tell('a', { kind: 'calling', network, id: '1', to: 'b' });
    s.tell('b', { kind: 'handled', id: '1' });
    s.tell('a', { kind: 'called', id: '1', error: 'ERR_TIMEOUT', reply: null, mayHaveRun: isKept });
  },
  'replied: a member that serves refuses': (s, isKept) => {
    s.tell('b', { kind: 'serving', network });
    s.wait(5_000);
    s.tell('a', { kind: 'calling', network, id: '1', to: 'b' });
    const error = isKept ? null : 'ERR_CALL_REFUSED';
    s.tell('a', { kind: 'called', id: '1', error, reply: replyTo('1', 'b'), mayHaveRun: isKept });
  },
  'present: an ended entry stays': (s, isKept) => {
    s.tell('a', { kind: 'tracked', network, id: 'ann', state: 'here' });
    if (!isKept) s.tell('a', { kind: 'tracked', network, id: 'ann', state: null });
    s.rest(() => ({ present: [presenceLine('a', 'ann', 'here')], presentByWatch: ['ann'] }));
  },
  'shared: a draining member keeps its keys': (s, isKept) => {
    s.tell(isKept ? 'b' : 'a', { kind: 'drained', isDraining: true });
    s.rest((life) => (life === 'a' ? { owned: SHARDS, ownedByWatch: SHARDS } : { owned: [] }));
  },
  'shared: keys have several owners': (s, isKept) => {
    const all = { owned: SHARDS, ownedByWatch: SHARDS };
    s.rest((life) => (life === 'a' || !isKept ? all : { owned: [] }));
  },
  'tagged: an old tag stays': (s, isKept) => {
    s.tell('a', { kind: 'tagged', tag: 'new' });
    s.rest(() => ({ tags: { a: isKept ? 'new' : 'old' } }));
  },
  'scheduled: two members run a task': (s, isKept) => {
    for (const life of ALL) s.tell(life, { kind: 'due', network, run: 'r' });
    s.tell('a', { kind: 'elected', network, run: 'r', isOurs: true });
    s.tell('b', { kind: 'elected', network, run: 'r', isOurs: !isKept });
  },
  'scheduled: nobody runs a task': (s, isKept) => {
    s.tell('a', { kind: 'due', network, run: 'r' });
    s.tell('a', { kind: 'elected', network, run: 'r', isOurs: isKept });
  },
  'scheduled: a run gives way to one that nobody has asked for yet': (s, isKept) => {
    const askNext = (): void => s.tell('a', { kind: 'due', network, run: 's' });
    s.tell('a', { kind: 'due', network, run: 'r' });
    if (isKept) askNext();
    s.tell('a', { kind: 'elected', network, run: 'r', isOurs: false });
    if (!isKept) askNext();
    s.tell('a', { kind: 'elected', network, run: 's', isOurs: true });
  },
  'slow: a change is lost without an overflow': (s, isKept) => {
    const entry = s.set('a', 't0', 'v');
    s.rest(() => ({ tables: { t0: [entry] }, bySlowWatch: isKept ? ['k: v'] : [] }));
  },
  'counted: a hit counts twice': (s, isKept) => {
    s.tell('a', { kind: 'hit', network, key: 'ann', cost: 1, count: 1 });
    s.tell('b', { kind: 'hit', network, key: 'ann', cost: 1, count: isKept ? 2 : 3 });
  },
  'counted: a hit is forgotten': (s, isKept) => {
    s.tell('a', { kind: 'hit', network, key: 'ann', cost: 1, count: 1 });
    s.tell('a', { kind: 'hit', network, key: 'ann', cost: 1, count: isKept ? 2 : 1 });
  },
  'limited: a member never hears of a hit': (s, isKept) => {
    s.tell('a', { kind: 'hit', network, key: 'ann', cost: 1, count: 1 });
    s.rest((life) => ({ hits: { ann: isKept || life !== 'c' ? 1 : 0 } }));
  },
  'truthful: a split is called healthy': (s, isKept) => {
    s.tell('', {
      kind: 'surveyed',
      verdict: isKept ? 'SPLIT' : 'OK',
      findings: [],
      apart: ['a and b'],
    });
  },
  'truthful: a calm cluster is called split': (s, isKept) => {
    s.tell('', { kind: 'calm' });
    s.tell('', {
      kind: 'surveyed',
      verdict: 'SPLIT',
      findings: [{ code: isKept ? 'failed' : 'split' }],
      apart: [],
    });
  },
  'truthful: a member that has left the network is called a slow reader': (s, isKept) => {
    s.announceAndLose('b');
    if (!isKept) s.callSlow('b');
  },
  'operated: a holder lacks the value': (s, isKept) => {
    s.tell('', {
      kind: 'operated',
      network,
      exitCode: 0,
      holders: 3,
      readers: isKept ? 3 : 2,
      members: 3,
      keepers: 0,
      ready: { before: 3, after: 3 },
    });
  },
  'operated: set fails although a member is ready': (s, isKept) => {
    const ready = { before: isKept ? 0 : 1, after: 1 };
    s.tell('', {
      kind: 'operated',
      network,
      exitCode: 1,
      holders: 1,
      readers: 1,
      members: 1,
      keepers: 0,
      ready,
    });
  },
  'operated: set succeeds although all members are joining': (s, isKept) => {
    const ready = { before: 0, after: isKept ? 1 : 0 };
    s.tell('', {
      kind: 'operated',
      network,
      exitCode: 0,
      holders: 1,
      readers: 1,
      members: 1,
      keepers: 0,
      ready,
    });
  },
  'operated: no keeper has the value of a network without members': (s, isKept) => {
    s.tell('', {
      kind: 'operated',
      network,
      exitCode: 0,
      holders: 1,
      readers: 0,
      members: 0,
      keepers: isKept ? 1 : 0,
      ready: { before: 0, after: 0 },
    });
  },
  'unsent: a member has a key that it was not given': (s, isKept) => {
    s.tell('', { kind: 'operatorKey', key: 'new' });
    s.tell(isKept ? 'b' : 'a', { kind: 'given', keys: ['new'] });
    s.tell('b', { kind: 'keyring', keys: ['old', 'new'] });
  },
  'admitted: a valid key is refused': (s, isKept) => s.attemptJoin('new', isKept),
  'revoked: a revoked key admits': (s, isKept) => s.attemptJoin('old', !isKept),
  'primary: a member ignores its key file': (s, isKept) => {
    s.tell('', { kind: 'keyExpected', key: 'new', why: 'file' });
    s.tell('a', { kind: 'keyring', keys: [isKept ? 'new' : 'old'] });
  },
  'changed: the old key reads on': (s, isKept) => {
    s.tell('', {
      kind: 'keyChanged',
      way: 'files',
      readBefore: 1,
      readAfter: isKept ? 0 : 1,
      lost: 0,
    });
  },
  'rolled: the successor is ready without the setting': (s, isKept) => {
    const entry = s.set('a', 'settings', 'on');
    s.tell('', { kind: 'rolling' });
    s.start('d');
    s.tell('a', { kind: 'leaving' });
    s.tell('a', { kind: 'left', error: null, members: [] });
    s.read('d', { settings: isKept ? [entry] : [] });
    s.tell('', { kind: 'rolled' });
  },
  'majority: a member that is cut off keeps a key': (s, isKept) => {
    const owns = { kind: 'owns', network, majorityOf: 3, gained: [], lost: [] } as const;
    s.tell('a', { ...owns, gained: ['shard 0'] });
    s.tell('', { kind: 'parted', side: ['a'], others: ['b', 'c'], isTotal: true });
    s.wait(isKept ? 4_000 : 6_000);
    s.tell('a', { ...owns, lost: ['shard 0'] });
  },
  'majority: two members own a key': (s, isKept) => {
    const owns = { kind: 'owns', network, majorityOf: 3, gained: [], lost: [] } as const;
    for (const life of ['a', 'b']) s.tell(life, { ...owns, gained: ['shard 0'] });
    s.wait(isKept ? 4_000 : 6_000);
    s.tell('a', { ...owns, lost: ['shard 0'] });
  },
  'majority: the end of a drain does not arrive within seconds': (s, isKept) => {
    const owns = { kind: 'owns', network, majorityOf: 3, gained: [], lost: [] } as const;
    s.tell('a', { ...owns, gained: ['shard 0'] });
    s.tell('b', { kind: 'drained', isDraining: false });
    s.tell('b', { ...owns, gained: ['shard 0'] });
    s.wait(isKept ? 4_000 : 6_000);
    s.tell('a', { ...owns, lost: ['shard 0'] });
  },
  'woken: a frozen owner goes on as if nothing had happened': (s, isKept) => {
    const owns = { kind: 'owns', network, gained: [], lost: [] } as const;
    s.tell('a', { ...owns, gained: ['shard 0'] });
    s.tell('a', { kind: 'paused', forMs: 20_000 });
    s.tell('b', { kind: 'peers', network, names: ['b', 'c'] });
    s.tell('b', { ...owns, gained: ['shard 0'] });
    s.wait(20_000);
    if (isKept) s.tell('a', { ...owns, lost: ['shard 0'] });
  },
  'finished: a leave cuts a call off': (s, isKept) => {
    s.tell('a', { kind: 'calling', network, id: 'r', to: 'b' });
    s.tell('b', { kind: 'leaving' });
    const error = isKept ? 'ERR_CALL_REFUSED' : 'ERR_CALL_LOST';
    s.tell('a', { kind: 'called', id: 'r', error, reply: null, mayHaveRun: !isKept });
  },
  'subscribed: a listener misses a message, or gets two in the wrong order': (s, isKept) => {
    s.tell('b', { kind: 'subscribed', network, channel: 'news', subscription: 's' });
    for (const id of ['1', '2']) s.send(id);
    for (const id of ['1', '2']) s.receive(id);
    for (const id of isKept ? ['1', '2'] : ['2', '1'])
      s.tell('b', { kind: 'heard', subscription: 's', id });
  },
  'subscribed: a listener is called after close()': (s, isKept) => {
    s.tell('b', { kind: 'subscribed', network, channel: 'news', subscription: 's' });
    s.send('1');
    s.tell('b', { kind: 'unsubscribed', subscription: 's' });
    s.receive('1');
    if (!isKept) s.tell('b', { kind: 'heard', subscription: 's', id: '1' });
  },
  'dispatched: a listener overtakes that of an earlier message': (s, isKept) => {
    const told = {
      kind: 'announced',
      network,
      by: 'message',
      key: 'k',
      read: 2,
      isListed: true,
    } as const;
    for (const number of isKept ? [1, 2] : [2, 1]) s.tell('b', { ...told, number });
  },
  'preceded: a reply overtakes a write': (s, isKept) => {
    const told = { kind: 'announced', network, by: 'reply', key: 'k', isListed: true } as const;
    s.tell('b', { ...told, number: 2, read: isKept ? 3 : 1 });
  },
  'preceded: a message finds no write, just after its receiver has joined again': (s, isKept) => {
    for (const kind of ['exited', 'entering', 'entered'] as const) s.tell('b', { kind, network });
    const told = { kind: 'announced', network, by: 'message', key: 'k', isListed: true } as const;
    s.tell('b', { ...told, number: 1, read: isKept ? 1 : 0 });
  },
  'once: callAny() runs a request on two members': (s, isKept) => {
    s.tell('a', { kind: 'calling', network, id: 'r', to: null });
    for (const life of isKept ? ['b'] : ['b', 'c']) s.tell(life, { kind: 'handled', id: 'r' });
  },
  'replied: callAny() gives up although a member serves': (s, isKept) => {
    if (!isKept) s.tell('c', { kind: 'serving', network });
    s.wait(2_000);
    s.tell('a', { kind: 'calling', network, id: 'r', to: null });
    s.tell('a', {
      kind: 'called',
      id: 'r',
      error: 'ERR_CALL_REFUSED',
      reply: null,
      mayHaveRun: false,
    });
  },
  'mirrored: a listener misses a change': (s, isKept) => {
    const tables = { t0: [s.set('a', 't0', 'v')] };
    s.rest(() => ({ tables, bySubscription: isKept ? ['k: v'] : [] }));
  },
  'unhindered: a publish waits': (s, isKept) => {
    s.tell('a', { kind: 'sending', network, channel: TICKER, id: '1', to: null });
    s.wait(isKept ? 0 : 100);
    s.tell('a', { kind: 'sent', id: '1', error: null });
  },
  'unhindered: a publish fails': (s, isKept) => {
    s.tell('a', { kind: 'sending', network, channel: TICKER, id: '1', to: null });
    s.tell('a', { kind: 'sent', id: '1', error: isKept ? null : 'ERR_SESSION_LOST' });
  },
  'reported: a message is dropped without a word': (s, isKept) => {
    s.tell('b', { kind: 'listening', network, channel: TICKER, isSlow: true });
    s.tell('a', { kind: 'sending', network, channel: TICKER, id: '1', to: null });
    s.tell('a', { kind: 'sent', id: '1', error: null });
    for (const life of isKept ? ['a', 'b'] : ['a'])
      s.tell(life, { kind: 'lost', from: 'a', to: 'b', reason: 'gone' });
  },
  'consumed: a refused hit is counted': (s, isKept) => {
    const call = { network, key: 'ann', cost: 1, limit: 2, before: 2, hits: 3, retryAfterMs: 5 };
    s.tell('a', { kind: 'consumed', ...call, isAllowed: false, after: isKept ? 2 : 3 });
  },
  'consumed: a hit above the limit is allowed': (s, isKept) => {
    const call = { network, key: 'ann', cost: 2, before: 1, after: 3, hits: 3, retryAfterMs: 5 };
    s.tell('a', { kind: 'consumed', ...call, isAllowed: true, limit: isKept ? 3 : 2 });
  },
  'atomic: one member replaces a generation twice': (s, isKept) => {
    s.regenerate('a', '1');
    s.regenerate(isKept ? 'b' : 'a', '2');
  },
  'regenerated: the member that replaced a generation accepts it': (s, isKept) => {
    s.regenerate('a', '1');
    s.load('a', '2', isKept ? 'second' : 'first');
  },
  'regenerated: another member accepts it after all have agreed': (s, isKept) => {
    s.regenerate('a', '1');
    if (!isKept) s.rest(() => ({}));
    s.load('b', '2', 'first');
  },
  'exclusive: a holder goes on after its successor has begun': (s, isKept) => {
    s.work('a', 0);
    s.work('b', 0, 2);
    if (!isKept) s.work('a', 1);
  },
  'waited: waitMs ends the work': (s, isKept) => {
    s.lock('a', 0);
    if (!isKept) s.work('a', 0);
    s.tell('a', { kind: 'unlocked', id: 'a', error: 'ERR_TIMEOUT' });
  },
  'waited: a call times out early': (s, isKept) => {
    s.lock('a', 1_500);
    s.wait(isKept ? 1_500 : 1_400);
    s.tell('a', { kind: 'unlocked', id: 'a', error: 'ERR_TIMEOUT' });
  },
  'waited: a call ignores waitMs': (s, isKept) => {
    s.lock('a', isKept ? null : 1_500);
    s.wait(20_000);
    for (const step of [0, 1]) s.work('a', step);
    s.tell('a', { kind: 'unlocked', id: 'a', error: null });
  },
  'waited: a lock is lost in a healthy cluster': (s, isKept) => {
    s.lock('a');
    if (isKept) s.tell('a', { kind: 'paused', forMs: 9_000 });
    s.tell('a', { kind: 'unlocked', id: 'a', error: 'ERR_LOCK_LOST' });
  },
  'withdrawn: a reader in contact still lists the instance': (s, isKept) => {
    s.listEverywhere();
    s.withdraw(isKept ? ['b'] : ['b', 'c']);
  },
  'withdrawn: the backend does not warn that it gave up': (s, isKept) => {
    s.listEverywhere();
    if (isKept) s.tell('a', { kind: 'warned', code: 'WARN_LIMIT' });
    s.withdraw(['b', 'c']);
  },
  'withdrawn: the instance returns later': (s, isKept) => {
    s.listEverywhere();
    s.withdraw(['b']);
    s.offer('w');
    s.list(['b'], [isKept ? 'w' : 'v']);
  },
  'dropped: a value returns that was not dropped for a suspicion': (s, isKept) => {
    s.listEverywhere();
    s.offer(null);
    s.list(['b'], [], isKept ? ['v'] : []);
    s.list(['b'], ['v']);
  },
  'dropped: a value returns that its backend had not listed again': (s, isKept) => {
    s.listEverywhere();
    if (isKept) for (const values of [[], ['v']]) s.list(['a'], values);
    s.offer(null);
    for (const values of [[], ['v']]) s.list(['b'], values);
  },
  'dropped: a value follows its successor': (s, isKept) => {
    s.listEverywhere();
    s.offer('w');
    for (const value of isKept ? ['v', 'w'] : ['w', 'v']) s.list(['b'], [value]);
  },
  'relisted: an instance is listed late': (s, isKept) => {
    s.listEverywhere();
    s.offer('w');
    s.wait(isKept ? 900 : 1_100);
    s.list(ALL, ['w']);
  },
  'relisted: a healthy instance is left out for a moment': (s, isKept) => {
    s.listEverywhere();
    if (!isKept) s.list(['b'], []);
    s.list(ALL, ['v']);
  },
  'unlisted: an instance whose check hangs stays': (s, isKept) => {
    s.listEverywhere('passes');
    s.offer('v', 'hangs');
    s.wait(isKept ? 2_900 : 3_100);
    s.list(ALL, []);
  },
  'unlisted: a draining instance stays': (s, isKept) => {
    s.listEverywhere();
    s.tell('a', { kind: 'drained', isDraining: true });
    s.wait(isKept ? 900 : 1_100);
    s.list(ALL, []);
  },
  'killed: a killed instance stays': (s, isKept) => {
    s.listEverywhere();
    s.tell('a', { kind: 'end', isKilled: true });
    s.wait(isKept ? 400 : 600);
    s.list(['b', 'c'], []);
  },
  'instances: list() has an instance whose check fails': (s, isKept) => {
    s.offer('v', 'fails');
    s.rest(() => ({ instances: isKept ? [] : ['v'], instancesBySubscription: [] }));
  },
  'instances: a reader keeps a dead instance, although it hears another member': (s, isKept) => {
    s.offer('v');
    for (const life of isKept ? ['a', 'c'] : ['a']) s.tell(life, { kind: 'end', isKilled: true });
    s.rest((life) => (life === 'b' ? { instances: ['v'] } : {}));
  },
  'instances: a subscription lacks an instance': (s, isKept) => {
    s.offer('v');
    s.rest(() => ({ instances: ['v'], instancesBySubscription: isKept ? ['v'] : [] }));
  },
  'withdrawn: a reader that fails open keeps the instance': (s, isKept) => {
    s.listEverywhere();
    s.listOpenly(isKept ? [] : ['v']);
    s.withdraw(['b']);
  },
  'killed: the instance returns to a reader that fails open': (s, isKept) => {
    s.listEverywhere();
    s.tell('a', { kind: 'end', isKilled: true });
    s.list(['b', 'c'], []);
    s.wait(5_000);
    s.listOpenly(isKept ? [] : ['v']);
    s.steady();
  },
  'outvoted: checks count although most fail': (s, isKept) => {
    s.offer('v');
    s.addFailing(isKept ? ['d'] : ['d', 'e']);
    s.listOpenly(['v']);
    s.steady();
  },
  'outvoted: a check is ignored although half pass': (s, isKept) => {
    s.offer(isKept ? null : 'v');
    s.addFailing(['d']);
    s.listOpenly(isKept ? ['d'] : ['d', 'v']);
    s.steady();
  },
  'outvoted: a draining instance is listed in the end': (s, isKept) => {
    s.addFailing(['d']);
    if (!isKept) s.tell('d', { kind: 'drained', isDraining: true });
    s.listOpenly(['d']);
    s.rest(() => ({}));
  },
  'unheard: a reader that is cut off narrows its list for a moment': (s, isKept) => {
    s.offer('v');
    for (const values of [['v'], isKept ? ['v'] : [], ['v']]) s.listOpenly(values);
    s.steady(['b', 'c'], 6_000);
  },
  'unheard: a silent instance stays although another answers': (s, isKept) => {
    s.offer('v');
    s.addFailing(['d']);
    s.listOpenly(isKept ? ['d'] : ['v']);
    s.steady(['b', 'd']);
  },
  'unproven: the only pass came before a withdrawal': (s, isKept) => {
    s.offer('v', 'passes');
    if (!isKept) s.offer(null);
    s.offer('w', 'fails');
    s.listOpenly(['w']);
  },
  'retried: the caller has not allowed it': (s, isKept) =>
    s.tryOn(['a', 'c'], { isRepeatable: isKept }),
  'retried: on the same member': (s, isKept) => s.tryOn(['a', isKept ? 'c' : 'a']),
  'retried: a fourth try': (s, isKept) => s.tryOn(isKept ? ALL : [...ALL, 'd']),
  'retried: after the call has ended': (s, isKept) => {
    s.tryOn(['a']);
    if (!isKept)
      s.tell('b', { kind: 'dispatched', network, id: 'r', hadInstance: true, error: 'refused' });
    s.tryOn(['c']);
  },
  'sent once: a write runs on a second member': (s, isKept) => {
    s.tell('b', { kind: 'writeRan', network, id: 'r', member: 'a' });
    s.tell('b', { kind: 'writeRan', network, id: isKept ? 'q' : 'r', member: 'c' });
  },
  'budgeted: one retry too many': (s, isKept) => {
    const tries = isKept ? 700 : 701;
    s.tell('', { kind: 'loaded', network, phase: 'refusing', calls: 500, tries, successes: 0 });
  },
  'goodput: the overload stays': (s, isKept) => {
    const phase = isKept ? 'spike' : 'after';
    s.tell('', { kind: 'loaded', network, phase, calls: 100, tries: 100, successes: 98 });
  },
  'routed: to an instance that is not listed': (s, isKept) => s.tryOn(['a'], { isListed: isKept }),
  'routed: a call times out beside a listed instance': (s, isKept) => {
    s.tell('b', {
      kind: 'dispatched',
      network,
      id: 'r',
      hadInstance: !isKept,
      error: 'ERR_TIMEOUT',
    });
  },
  'recovered: the instance is still ejected': (s, isKept) => {
    const called = isKept ? ['v', 'w', 'v', 'w'] : ['w', 'w', 'w', 'w'];
    s.tell('b', { kind: 'balanced', network, mended: 'v', values: ['v', 'w'], called });
  },
  'rotated: two sides keep their keys': (s, isKept) => {
    s.rest(() => ({}));
    s.tell('a', { kind: 'keyring', keys: ['left'] });
    s.tell('b', { kind: 'keyring', keys: [isKept ? 'left' : 'right'] });
  },
};

function breaks(name: string, story: (s: Story) => void): boolean {
  const s = new Story();
  story(s);
  const rules = RULES.filter((rule) => rule.name === name);
  return breachesOf(s.history, rules).length > 0;
}

for (const [title, story] of Object.entries(STORIES)) {
  test(`the campaign checks ${title}`, () => {
    const [name = ''] = title.split(':');
    const verdicts = [true, false].map((isKept) => breaks(name, (s) => story(s, isKept)));
    assert.deepEqual(verdicts, [false, true]);
  });
}

test('every promise has a history that breaks it', () => {
  const told = new Set(Object.keys(STORIES).map((title) => title.split(':')[0]));
  assert.deepEqual(told, new Set(RULES.map(({ name }) => name)));
});

test('faults delay the report of a loss only until later messages get through', () => {
  for (const getsThrough of [false, true]) {
    const s = new Story(false);
    s.listen('b');
    for (const id of ['1', '2']) s.send(id);
    s.receive('2');
    s.wait(10_000);
    s.send('3');
    if (getsThrough) s.receive('3');
    s.wait(10_000);
    s.reportLoss();
    const rules = RULES.filter(({ name }) => name === 'reported');
    assert.equal(breachesOf(s.history, rules).length > 0, getsThrough);
  }
});

test('neither a leave nor a restart excuses an entry that vanishes or returns', () => {
  const rules = RULES.filter(({ name }) => ['steady', 'withdrawn', 'dropped'].includes(name));
  const comeBack = (s: Story, how: string): string => {
    if (how === 'restart') return s.restart('a');
    s.tell('a', { kind: 'exited', network });
    s.enter('a');
    return 'a';
  };
  for (const how of ['restart', 'leave']) {
    const vanishing = new Story(true);
    vanishing.set(comeBack(vanishing, how), 't0', 'v');
    vanishing.saw('b', 't0', null, 'v');
    const returning = new Story(false);
    returning.offer('v');
    returning.list(ALL, ['v']);
    returning.withdraw(how === 'restart' ? ['b'] : []);
    comeBack(returning, how);
    returning.list(['b'], ['v']);
    const areBroken = [vanishing, returning].map((s) => breachesOf(s.history, rules).length > 0);
    assert.deepEqual(areBroken, [true, true], how);
  }
});

test('a full send queue excuses only the lack of a failing instance, and not in the end', () => {
  const rules = RULES.filter(({ name }) => name === 'outvoted');
  for (const [values, isFinal, isBroken] of [
    [['v'], false, false],
    [['d', 'e'], false, true],
    [['v'], true, true],
  ] as const) {
    const s = new Story(true, true);
    s.offer('v');
    s.addFailing(['d', 'e']);
    s.listOpenly([...values]);
    if (isFinal) s.rest(() => ({}));
    else s.steady();
    assert.equal(breachesOf(s.history, rules).length > 0, isBroken, `${values.join()}, ${isFinal}`);
  }
});
