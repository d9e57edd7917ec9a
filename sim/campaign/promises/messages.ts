import type { Event } from '../history/events.ts';
import { TICKER } from '../history/events.ts';
import type { History, ProcessLife, Stay } from '../history/history.ts';
import { during, listAt, peersAt } from '../history/history.ts';
import type { Rule } from './rule.ts';
import { KNOWN_MS, wasPaused, when } from './rule.ts';

/* Promises about channels. */

/** On a healthy network a message arrives within this time, whatever other channels do. */
const PROMPT_MS = 3_000;
/** Drops are reported once a second, which takes two on a clock at half speed. */
const REPORT_MS = 3_000;
/** A call that never waits for a receiver may still yield to the event loop. */
const TURN_MS = 1;

export const MESSAGE_RULES: readonly Rule[] = [
  {
    name: 'ordered',
    promise: 'a message arrives at most once, in the order of its sender, and where it was sent to',
    *check(history) {
      const sent = new Map(history.of('sending').map((message) => [message.id, message]));
      const last = new Map<string, number>();
      for (const received of history.of('received')) {
        const { life, network, channel, id, from } = received;
        const message = sent.get(id);
        const text = `${life} received '${id}' on ${network}/${channel} ${when(received)}`;
        const { name } = history.lifeOf(received);
        const isRight =
          message?.network === network &&
          message.channel === channel &&
          history.lifeOf(message).name === from &&
          (message.to ?? name) === name;
        if (!isRight) {
          yield `${text}, which ${from} never sent there`;
          continue;
        }
        const lane = `${message.life} ${life} ${network} ${channel}`;
        if ((last.get(lane) ?? -1) >= message.n) yield `${text}, twice or out of order`;
        last.set(lane, message.n);
      }
    },
  },
  {
    name: 'reported',
    promise:
      'a watching member gets a message or messagesLost, and the sender hears of the loss too',
    isEventual: true,
    *check(history) {
      const arrivals = arrivalsOf(history);
      for (const message of history.of('sending')) {
        const sender = history.stayOf(message);
        if (sender?.over !== null || isRefused(history, message)) continue;
        for (const [stay] of listenersOf(history, message, Infinity)) {
          const { life } = stay;
          if (arrivals(message, life) !== undefined) continue;
          if (!wasCounted(history, sender, stay, message)) continue;
          const sides = wentToPredecessor(history, message, life) ? [] : [life];
          for (const side of [...sides, sender.life]) {
            if (isTold(history, side, message, life.name)) continue;
            yield `${life.id} never got ${messageText(message)}, and ${side.id} was not told`;
          }
        }
      }
    },
  },
  {
    name: 'doubted',
    promise: 'a watching member also gets messagesLost if the sender has ended or did not know it',
    isEventual: true,
    *check(history) {
      const arrivals = arrivalsOf(history);
      const toldAt = new Map<string, number>();
      for (const lost of history.of('lost'))
        if (lost.reason === 'missed') toldAt.set(lost.life, lost.n);
      const joinedAt = new Map(history.of('member').map(({ life, atMs }) => [life, atMs]));
      const enteredAt = ({ entered, life }: Stay): number =>
        Math.max(entered?.atMs ?? Infinity, joinedAt.get(life.id) ?? Infinity);
      for (const message of history.of('sending')) {
        const sender = history.stayOf(message);
        if (sender === undefined || isRefused(history, message)) continue;
        for (const [stay] of listenersOf(history, message, Infinity)) {
          const { life } = stay;
          if (arrivals(message, life) !== undefined) continue;
          // Members that have only just joined need not know of each other yet.
          if (Math.max(enteredAt(stay), enteredAt(sender)) > message.atMs - KNOWN_MS) continue;
          if ((toldAt.get(life.id) ?? 0) > message.n) continue;
          yield `${life.id} never got ${messageText(message)}, and no messagesLost after it`;
        }
      }
    },
  },
  {
    name: 'unread',
    promise: 'a send() that nobody reads is reported to its sender',
    isEventual: true,
    *check(history) {
      const arrivals = arrivalsOf(history);
      const results = new Map(history.of('sent').map(({ id, error }) => [id, error]));
      for (const message of history.of('sending')) {
        const { to, id, network, channel } = message;
        const sender = history.lifeOf(message);
        if (history.stayOf(message)?.over !== null) continue;
        if (!results.has(id)) yield `the call that sent ${messageText(message)} never ended`;
        const named = [...history.lives.values()].filter(({ name }) => name === to);
        if (to === null || results.get(id) !== null) continue;
        if (named.some((life) => arrivals(message, life) !== undefined)) continue;
        // A reader that stops may drop what it had been given.
        const hasStopped = (stay: Stay): boolean =>
          named.includes(stay.life) &&
          stay.network === network &&
          ((stay.over?.n ?? 0) > message.n ||
            during(stay, 'deaf').some((deaf) => deaf.channel === channel && deaf.n > message.n));
        if (history.stays.some(hasStopped) || isTold(history, sender, message, to)) continue;
        yield `nobody read ${messageText(message)} to ${to}, and the sender was not told`;
      }
    },
  },
  {
    name: 'prompt',
    promise: 'on a healthy network messages arrive at once, even beside a slow reader',
    isEventual: true,
    *check(history) {
      const arrivals = arrivalsOf(history);
      for (const message of history.of('sending')) {
        const sender = history.stayOf(message);
        if (!history.hasLinksAt(message) || sender === undefined) continue;
        // This channel drops messages even for a healthy receiver, if its sender is fast enough.
        if (message.channel === TICKER) continue;
        const untilMs = message.atMs + PROMPT_MS;
        if ((sender.over?.atMs ?? Infinity) < untilMs || isRefused(history, message)) continue;
        for (const [stay, listening] of listenersOf(history, message, untilMs)) {
          const { life } = stay;
          const isKnown = peersAt(sender, message.n).includes(life.name);
          if (!isKnown || listening.atMs > message.atMs - KNOWN_MS) continue;
          if (maySlowDown(history, message)) continue;
          if ((arrivals(message, life)?.atMs ?? Infinity) <= untilMs) continue;
          yield `${life.id} did not get ${messageText(message)} within ${PROMPT_MS} ms`;
        }
      }
    },
  },
  {
    name: 'unhindered',
    promise: "with onSlow: 'drop', no receiver delays or fails a publish()",
    isEventual: true,
    *check(history) {
      const results = new Map(history.of('sent').map((sent) => [sent.id, sent]));
      for (const message of history.of('sending')) {
        const sent = results.get(message.id);
        if (message.channel !== TICKER || message.to !== null) continue;
        if ((history.stayOf(message)?.over?.atMs ?? Infinity) <= message.atMs + TURN_MS) continue;
        const text = `the call that published ${messageText(message)}`;
        if (sent === undefined) {
          if (history.lifeOf(message).stop === null) yield `${text} never ended`;
        } else if (wasPaused(history, message, sent)) continue;
        else if (sent.error !== null) yield `${text} failed with ${sent.error}`;
        else if (sent.atMs > message.atMs + TURN_MS) yield `${text} ended only ${when(sent)}`;
      }
    },
  },
];

function messageText(message: Event<'sending'>): string {
  return `'${message.id}' (${message.network}/${message.channel}, ${when(message)})`;
}

/** Returns a function that finds when a process received a message. */
function arrivalsOf(
  history: History,
): (message: Event<'sending'>, life: ProcessLife) => Event | undefined {
  const arrivals = new Map<string, Event[]>();
  for (const received of history.of('received')) listAt(arrivals, received.id).push(received);
  return ({ id }, life) => arrivals.get(id)?.find((received) => received.life === life.id);
}

/** The other members that a message was meant for, and that watched its channel from before it until a time. */
function* listenersOf(
  history: History,
  message: Event<'sending'>,
  untilMs: number,
): Generator<readonly [Stay, Event<'listening'>]> {
  const { network, channel, to, n } = message;
  for (const listening of history.of('listening')) {
    const stay = history.stayOf(listening);
    if (listening.network !== network || listening.channel !== channel || !stay) continue;
    if (listening.n > n || listening.life === message.life) continue;
    const deaf = history
      .of('deaf')
      .find(
        (one) => one.n > listening.n && one.channel === channel && history.stayOf(one) === stay,
      );
    const endMs = (deaf ?? stay.over)?.atMs ?? Infinity;
    if (endMs >= untilMs && (to ?? stay.life.name) === stay.life.name) yield [stay, listening];
  }
}

/** Whether the call said that nothing was sent. */
function isRefused(history: History, { id }: Event<'sending'>): boolean {
  const error = history.of('sent').find((sent) => sent.id === id)?.error ?? null;
  return error !== null && error !== 'ERR_SESSION_LOST' && error !== 'ERR_CHANNEL_UNSUPPORTED';
}

/** Whether a process got a report that can be about this message. A report names no channel, so its reason and time must fit. */
function isTold(
  history: History,
  life: ProcessLife,
  message: Event<'sending'>,
  to: string,
): boolean {
  const from = history.lifeOf(message).name;
  const fits = ({ reason }: Event<'lost'>): boolean =>
    (reason !== 'full' || message.channel === TICKER) &&
    (reason !== 'unread' || message.to !== null);
  const first = history
    .of('lost')
    .find(
      (lost) =>
        lost.life === life.id &&
        lost.n > message.n &&
        lost.from === from &&
        lost.to === to &&
        fits(lost),
    );
  return first !== undefined && first.atMs <= reportDueMs(history, message, to);
}

/**
 * When the report of a loss is overdue. The message is lost for good once a later one of its channel has arrived. Faults
 * can delay the report, but not beyond the arrival of a message that was sent after it.
 */
function reportDueMs(history: History, message: Event<'sending'>, to: string): number {
  const later = history
    .of('sending')
    .filter(({ life, n }) => life === message.life && n > message.n);
  const firstArrival = (passes: (sent: Event<'sending'>) => boolean): Event | undefined => {
    const ids = new Set(later.filter(passes).map(({ id }) => id));
    return history.of('received').find((it) => ids.has(it.id) && history.lifeOf(it).name === to);
  };
  const overtaking = firstArrival(
    ({ channel, network }) => channel === message.channel && network === message.network,
  );
  if (overtaking === undefined) return Infinity;
  const reportedMs = overtaking.atMs + REPORT_MS;
  if (history.hasLinksAt(overtaking)) return reportedMs;
  return (firstArrival(({ atMs }) => atMs > reportedMs)?.atMs ?? Infinity) + REPORT_MS;
}

/** Whether the sender listed the receiver's name at the address of an earlier process. The receiver cannot notice that. */
function wentToPredecessor(history: History, message: Event, { name }: ProcessLife): boolean {
  const mistake = history
    .of('mistook')
    .findLast((it) => it.life === message.life && it.name === name && it.n < message.n);
  return mistake?.isMistaken === true;
}

/** Whether the sender listed the receiver, or had counted it as failed and got it back within `reapEntryMs`. */
function wasCounted(history: History, sender: Stay, receiver: Stay, message: Event): boolean {
  const { name } = receiver.life;
  const lists = during(sender, 'peers');
  const isListed = ({ names }: Event<'peers'>): boolean => names.includes(name);
  const at = lists.findLastIndex((list) => list.n < message.n && isListed(list));
  const listed = lists[at];
  // Under a name that had been on the network before, the sender may have listed the earlier stay.
  const isNew = history.stays.some(
    (stay) => stay !== receiver && stay.network === receiver.network && stay.life.name === name,
  );
  if (listed === undefined || (isNew && !hasMet(lists, name, receiver, message))) return false;
  const gone = lists[at + 1];
  const back = lists.slice(at + 1).find(isListed);
  // The sender's clock may run at twice the speed, and jump.
  const awayMs = gone === undefined ? 0 : (back?.atMs ?? Infinity) - gone.atMs;
  return awayMs < history.conditions.reapEntryMs / 3;
}

/** Whether the name appeared in the sender's list after this stay began, and before the message. */
function hasMet(
  lists: readonly Event<'peers'>[],
  name: string,
  stay: Stay,
  message: Event,
): boolean {
  return lists.some(
    ({ n, names }, i) =>
      n < message.n &&
      names.includes(name) &&
      lists[i - 1]?.names.includes(name) === false &&
      (lists[i - 1]?.n ?? 0) > stay.entering.n,
  );
}

/** Whether a message may have to wait for a slow reader of its channel. */
function maySlowDown(history: History, message: Event<'sending'>): boolean {
  return history
    .of('listening')
    .some(({ isSlow, channel }) => isSlow && channel === message.channel);
}
