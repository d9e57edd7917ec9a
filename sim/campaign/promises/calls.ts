import { replyTo } from '../history/events.ts';
import { during, lastsUntil, peersAt } from '../history/history.ts';
import type { Rule } from './rule.ts';
import { KNOWN_MS, when } from './rule.ts';

/* Promises about requests and replies. */

export const CALL_RULES: readonly Rule[] = [
  {
    name: 'once',
    promise:
      'a request is handled at most once, by the member called, and an error says if it may have been',
    *check(history) {
      for (const call of history.of('calling')) {
        const { id } = call;
        const handlers = history.of('handled').filter((handled) => handled.id === id);
        const names = handlers.map((handled) => history.lifeOf(handled).name);
        const to = call.to ?? names[0] ?? 'any member';
        const text = `the request '${id}' to ${to} ${when(call)} was handled by [${names.join()}]`;
        if (names.length > 1 || names.some((name) => name !== to)) yield text;
        const result = history.of('called').find((called) => called.id === id);
        if (result?.mayHaveRun === false && names.length > 0) {
          yield `${text}, although ${result.error} said that it had not run`;
        }
        if (result?.error === null && result.reply !== replyTo(id, to)) {
          yield `${text}, and the reply was '${result.reply}'`;
        }
      }
    },
  },
  {
    name: 'replied',
    promise:
      'every call ends, and in a calm cluster a member that serves replies, which callAny() finds',
    isEventual: true,
    *check(history) {
      for (const call of history.of('calling')) {
        const caller = history.stayOf(call);
        const result = history.of('called').find(({ id }) => id === call.id);
        const text = `the request '${call.id}' to ${call.to ?? 'any member'} ${when(call)}`;
        if (caller?.over !== null || result?.error === null) continue;
        if (result === undefined) {
          yield `${text} never ended`;
          continue;
        }
        const isServed = history
          .staysDuring(call.network, call.n, result.n)
          .filter(({ life }) => life.name === (call.to ?? life.name))
          .filter(({ life }) => peersAt(caller, call.n).includes(life.name))
          .flatMap((stay) => during(stay, 'serving'))
          .some(({ atMs }) => atMs < call.atMs - KNOWN_MS);
        // `callAny()` may have chosen a member that then went.
        const isExcused =
          call.to === null &&
          result.mayHaveRun &&
          history.staysDuring(call.network, call.n).some((stay) => !lastsUntil(stay, result.n));
        if (isServed && !isExcused && history.hasLinksAt(call))
          yield `${text} failed: ${result.error}`;
      }
    },
  },
];
