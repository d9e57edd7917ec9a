import { lastsUntil } from '../history/history.ts';
import type { Rule } from './rule.ts';
import { when } from './rule.ts';

/* Promises about the order between subscriptions, and between writes and messages. */

export const ORDER_RULES: readonly Rule[] = [
  {
    name: 'dispatched',
    promise: "a channel's listeners hear one sender's messages in order, across subscriptions",
    *check(history) {
      const latest = new Map<string, number>();
      for (const heard of history.of('announced')) {
        const { life, by, key, number } = heard;
        if (by !== 'message') continue;
        const before = latest.get(`${life} ${key}`) ?? 0;
        if (number <= before)
          yield `${life} heard ${number} of '${key}' after ${before}, ${when(heard)}`;
        latest.set(`${life} ${key}`, number);
      }
    },
  },
  {
    name: 'preceded',
    promise: "with afterWrites, a message, request or reply finds its sender's earlier writes",
    *check(history) {
      const senders = new Map(
        history.of('announcing').map((one) => [one.key, history.stayOf(one)]),
      );
      for (const heard of history.of('announced')) {
        const { life, by, key, number, read, isListed } = heard;
        const stay = history.stayOf(heard);
        if (read >= number || stay === undefined) continue;
        // The entries of a sender that has left, or counts as failed, are absent.
        const sender = senders.get(key);
        const hasLeft = sender !== undefined && !lastsUntil(sender, heard.n);
        if (read === 0 && (hasLeft || !isListed)) continue;
        yield `${life} got a ${by} about ${number} of '${key}' ${when(heard)}, and read ${read}`;
      }
    },
  },
];
