import type { History } from '../history/history.ts';
import { CALL_RULES } from './calls.ts';
import { CONFIRMATION_RULES } from './confirmations.ts';
import { EXPIRY_RULES } from './expiry.ts';
import { FAILING_OPEN_RULES } from './failing-open.ts';
import { KEY_RULES } from './keys.ts';
import { LASTING_RULES } from './lasting.ts';
import { LIMIT_RULES } from './limits.ts';
import { LOCK_RULES } from './locks.ts';
import { MESSAGE_RULES } from './messages.ts';
import { OPERATOR_RULES } from './operators.ts';
import { ORDER_RULES } from './order.ts';
import { OWNED_RULES } from './owned.ts';
import { REGISTRY_CALL_RULES } from './registry-calls.ts';
import { REGISTRY_RULES } from './registry.ts';
import type { Rule } from './rule.ts';
import { SESSION_RULES } from './sessions.ts';
import { STANDING_RULES } from './standing.ts';
import { SUBSCRIPTION_RULES } from './subscriptions.ts';
import { WORK_RULES } from './work.ts';
import { WRITE_RULES } from './writes.ts';

/** Every promise that a history is checked against. */
export const RULES: readonly Rule[] = [
  ...WRITE_RULES,
  ...OWNED_RULES,
  ...LASTING_RULES,
  ...EXPIRY_RULES,
  ...CONFIRMATION_RULES,
  ...MESSAGE_RULES,
  ...SUBSCRIPTION_RULES,
  ...ORDER_RULES,
  ...CALL_RULES,
  ...WORK_RULES,
  ...STANDING_RULES,
  ...LIMIT_RULES,
  ...SESSION_RULES,
  ...LOCK_RULES,
  ...REGISTRY_RULES,
  ...FAILING_OPEN_RULES,
  ...REGISTRY_CALL_RULES,
  ...KEY_RULES,
  ...OPERATOR_RULES,
];

/** A promise that a history breaks. */
export interface Breach {
  readonly rule: Rule;
  /** The first few cases. */
  readonly cases: readonly string[];
}

const MAX_CASES = 5;

/** Checks a history. */
export function breachesOf(history: History, rules: readonly Rule[] = RULES): readonly Breach[] {
  return rules.flatMap((rule) => {
    const cases: string[] = [];
    for (const text of rule.check(history)) if (cases.push(text) >= MAX_CASES) break;
    return cases.length === 0 ? [] : { rule, cases };
  });
}

export function breachText({ rule, cases }: Breach): string {
  return [`${rule.name}: ${rule.promise}`, ...cases].join('\n  ');
}

/** A history breaks promises. */
export class BreachError extends Error {
  readonly breaches: readonly Breach[];

  constructor(breaches: readonly Breach[]) {
    super(breaches.map(breachText).join('\n'));
    this.breaches = breaches;
  }
}
