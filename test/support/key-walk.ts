import type { RingKey } from '../../src/codec/index.ts';
import { ringKeyOf } from '../../src/codec/index.ts';
import type { KeyMessage } from '../../src/cluster/key-state/key-message.ts';
import {
  answersRequest,
  FIRST_REQUEST_TOKEN,
  isUnderWay,
} from '../../src/cluster/key-state/key-message.ts';
import type { KeyEvent, Outcome } from '../../src/cluster/key-state/next-keys.ts';
import { nextKeys } from '../../src/cluster/key-state/next-keys.ts';
import { keyMessageOf, storedOf } from '../../src/cluster/key-state/outgoing.ts';
import {
  decryptingKeys,
  NO_KEYS,
  NO_MOMENT,
  targetKey,
  operatorKeys,
  usableKeys,
} from '../../src/cluster/key-state/state.ts';
import type { StoredKeys } from '../../src/cluster/key-state/stored-keys.ts';
import { randomBelow, SeededRandom } from '../../src/runtime/index.ts';

/*
 * Applies random key events to three members, in any order and without a network or timers, and describes the keys of
 * the affected member after each. Operators' keys are called A, B and C, and random keys r0, r1 and so on.
 */

const KEYS = Array.from({ length: 64 }, (_, at) => ringKeyOf(new Uint8Array(32).fill(at + 1)));
const [A, B, C] = KEYS as [RingKey, RingKey, RingKey];
const LISTS = [[A], [A], [A, B], [A, B], [B, A], [B, A], [B], [B, C], [C]];
const NAMES = new Map(KEYS.map(({ fingerprint }, at) => [fingerprint, 'ABC'[at] ?? `r${at - 3}`]));

const REACTIONS = [
  ['hasAdopted', 'adopts'],
  ['isConfirmed', 'confirms'],
  ['hasCoordinator', 'waits'],
  ['asks', 'asks'],
  ['isShared', 'shares'],
  ['answers', 'answers'],
] as const;

const nameOf = (key: RingKey | string): string =>
  NAMES.get(typeof key === 'string' ? key : key.fingerprint) ?? '-';
const listOf = (keys: readonly (RingKey | string)[]): string => keys.map(nameOf).join();

class Member {
  keys = NO_KEYS;
  readonly list: readonly RingKey[];
  memberCount = 3;
  /** What the member did besides changing its keys. */
  readonly #reactions: string[] = [];

  constructor(list: readonly RingKey[], saved: StoredKeys | null) {
    this.list = list;
    this.apply({ type: 'start', list, isHandWritten: false, saved });
  }

  get stored(): StoredKeys {
    return storedOf(this.keys, NO_MOMENT);
  }

  apply(event: KeyEvent): Outcome {
    const { keys, memberCount } = this;
    const outcome = nextKeys(keys, event, { ...NO_MOMENT, memberCount });
    this.keys = outcome.keys;
    return outcome;
  }

  /** Every key with which the member can seal or open a key message. */
  get sealingKeys(): readonly RingKey[] {
    return usableKeys(this.keys).sort((a, b) => a.bytes[0]! - b.bytes[0]!);
  }

  send(kind: KeyMessage['kind'], token: number, seal: RingKey): KeyMessage {
    this.apply({ type: 'send', kind, seal });
    return keyMessageOf(this.keys, { kind, seal, token }, NO_MOMENT);
  }

  hear(message: KeyMessage, seal: RingKey): void {
    // Sending notes the size of the cluster, which decides whose keys prevail.
    this.send('ask', 0, seal);
    const key = this.sealingKeys.find(({ fingerprint }) => fingerprint === seal.fingerprint);
    if (key === undefined) return;
    const type = answersRequest(message) ? 'answer' : 'message';
    const outcome = this.apply({ type, message, seal: key, isCommand: false });
    for (const [reaction, word] of REACTIONS) if (outcome[reaction]) this.#reactions.push(word);
  }

  describe(): string {
    const { keys, stored } = this;
    const target = targetKey(keys);
    const { isByFile, isGiven, isRevoking, newKey, rotation, step } = stored.state;
    const sorted = (some: readonly (RingKey | string)[]): string => some.map(nameOf).sort().join();
    const revocations = [...stored.revocations].map(([key, count]) => `${nameOf(key)}:${count}`);
    const lists = {
      ring: listOf(stored.ring),
      opens: sorted(decryptingKeys(keys)),
      admits: sorted(stored.admitting),
      own: listOf(stored.own),
      added: sorted(stored.added),
      sendable: sorted(stored.sendable),
      exposed: sorted(stored.exposedTo),
      revoked: revocations.sort().join(),
      awaits: listOf(target === undefined ? [] : [target]),
      rotation: rotation === 0 ? '' : `${rotation},${step},${nameOf(newKey)}`,
    };
    const flags = { isByFile, isGiven, isRevoking, isUrgent: stored.isUrgent };
    return [
      ...Object.entries(lists).flatMap(([name, list]) => (list === '' ? [] : `${name}=${list}`)),
      ...Object.entries(flags).flatMap(([name, isSet]) => (isSet ? name : [])),
      ...this.#reactions.splice(0).sort(),
    ].join(' ');
  }
}

/** Returns one line for each event. */
export function walkKeys(seed: number, events: number): string[] {
  const random = new SeededRandom(seed);
  const pick = <Item>(items: readonly Item[]): Item => items[randomBelow(random, items.length)]!;
  const members = [0, 1, 2].map(() => new Member([A], null));
  const unused = KEYS.slice(3);

  const call = (member: Member): string => {
    const [type, key] = [pick(['add', 'use', 'remove', 'replace'] as const), pick([A, B, B, C])];
    const keys = [...new Set([key, ...pick(LISTS)])];
    member.apply(type === 'replace' ? { type, keys } : { type, key });
    return `${type} ${listOf(type === 'replace' ? keys : [key])}`;
  };
  const rotate = (member: Member): string => {
    if (isUnderWay(member.keys.state)) {
      const name = pick(['advance', 'advance', 'advance', 'retire', 'stop'] as const);
      if (name !== 'stop' || member.keys.state.step === 'added') member.apply({ type: name });
      return name;
    }
    const source = pick(['random', 'random', 'random', 'user', 'retirement'] as const);
    const given = source === 'user' ? pick([B, C]) : operatorKeys(member.keys)[0];
    const key = (source === 'random' ? unused.shift() : given) ?? C;
    const isRevoking = source !== 'retirement' && pick([false, false, true]);
    member.apply({ type: 'begin', key, source, isRevoking });
    return `begin ${source} ${nameOf(key)}`;
  };
  const restart = (member: Member, at: number): string => {
    const saved = pick([null, member.stored]);
    const keys = saved === null ? pick(LISTS) : member.list;
    members[at] = new Member(keys, saved);
    return saved === null ? `start ${listOf(keys)}` : 'start from its state';
  };
  const hear = (member: Member): string => {
    const sender = pick(members.filter((each) => each !== member));
    const kind = pick(['ask', 'step', 'step', 'answer', 'answer', 'tell'] as const);
    const token = kind === 'ask' || (kind === 'answer' && pick([true, true, false]));
    const seal = pick(sender.sealingKeys);
    member.memberCount = pick([1, 3, 3]);
    member.hear(sender.send(kind, token ? FIRST_REQUEST_TOKEN : 0, seal), seal);
    return `${kind} of m${members.indexOf(sender)} under ${nameOf(seal)}`;
  };

  return Array.from({ length: events }, () => {
    const at = pick([0, 1, 2]);
    const act = pick([call, call, rotate, rotate, rotate, restart, hear, hear, hear, hear, hear]);
    return `m${at} ${act(members[at]!, at)}: ${members[at]!.describe()}`;
  });
}
