import type { History } from '../history/history.ts';
import type { Rule } from './rule.ts';
import { when } from './rule.ts';

/* Promises of the command line. */

/** Findings that cannot be true of members that agree and reach each other. */
const FAULTS_OF_NOW = ['split', 'path', 'tables', 'unanswered', 'reader'];

export const OPERATOR_RULES: readonly Rule[] = [
  {
    name: 'truthful',
    promise: 'status never calls a split cluster healthy, and finds no fault that has ended',
    *check(history) {
      const calmSince = history.of('calm')[0]?.n ?? Infinity;
      for (const surveyed of history.of('surveyed')) {
        const { verdict, findings, apart } = surveyed;
        const codes = findings.map(({ code }) => code).join();
        const text = `status said ${verdict} [${codes}] ${when(surveyed)}`;
        if (verdict === 'OK' && apart.length > 0) yield `${text}, although ${apart[0]} were apart`;
        if (surveyed.n < calmSince) continue;
        const hasUntrue = findings.some(
          ({ code }) =>
            FAULTS_OF_NOW.includes(code) && (code !== 'tables' || !mayExpireApart(history)),
        );
        if (verdict === null || hasUntrue) yield `${text}, of a calm cluster`;
      }
    },
  },
  {
    name: 'operated',
    promise: 'when set exits in a calm cluster, every member holds the value, as it says',
    *check(history) {
      for (const set of history.of('operated')) {
        const { exitCode, holders, readers, members, keepers, ready } = set;
        if (members === 0 && exitCode === 0) {
          if (holders === 0 || keepers < holders)
            yield `set on ${set.network} named ${holders} holders ${when(set)}; ${keepers} keepers hold the value`;
          continue;
        }
        // Without a ready member, no change counts as complete. The first one may wait for its seeds after the faults end.
        const isCodeTrue = exitCode === 0 ? ready.after > 0 : ready.before === 0;
        if (isCodeTrue && holders === members && readers === members) continue;
        yield `set on ${set.network} exited with ${exitCode} ${when(set)} and named ${holders} holders; ${readers} of ${members} members hold the value`;
      }
    },
  },
];

/** Members with different dates really do read different values in a table whose entries expire. */
function mayExpireApart(history: History): boolean {
  const hasDeadlines = history.of('wrote').some(({ ttlMs }) => ttlMs !== undefined);
  return hasDeadlines && history.of('wrongClock').length > 0;
}
