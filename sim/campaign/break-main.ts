import { breakRule } from './breakages.ts';
import type { Orders } from './orders.ts';

/**
 * Runs a campaign with one rule disabled: `node break-main.ts ORDERS`, with ORDERS as JSON. It needs its own process,
 * because the patch must apply before `src/` loads. Exits with 0 if a run detects the missing rule.
 */

const [text = '{}'] = process.argv.slice(2);
const orders = JSON.parse(text) as Orders;
breakRule(orders.broken ?? '');
// Loaded after the hooks, so that they see it.
const { carryOut } = await import('./carry-out.ts');
process.exitCode = await carryOut(orders);
