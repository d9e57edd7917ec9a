import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';

import { until } from '../../interop/system/until.ts';
import { LIMIT_MS, run } from '../sandbox/programs.ts';
import type { Stage } from '../stage.ts';
import type { Upstreams } from './customers.ts';
import { Customers } from './customers.ts';
import type { Logs } from './logs.ts';

/** Where the service runs. */
export interface Platform {
  readonly logs: Logs;
  readonly upstreams: Upstreams;
  /** Each replica's address, and the command that runs a program inside it. */
  replicas(): Promise<readonly { readonly address: string; readonly exec: readonly string[] }[]>;
}

/**
 * What a change may cost, beside which no setting is ever lost:
 * - `orderly`: nothing.
 * - `outage`: requests, since no replica runs for a while.
 * - `crash`: requests and a repeated run of the task, and the others need a moment to notice.
 */
export type Kind = 'orderly' | 'outage' | 'crash';

export type Change = (name: string, kind: Kind, act: () => Promise<unknown>) => Promise<void>;

/** Returns the function that makes a change under steady requests, and checks what became of the service. */
export function changesOn(platform: Platform, { step }: Stage): Change {
  const { logs } = platform;
  const customers = new Customers(platform.upstreams);
  const check = async (kind: Kind, act: () => Promise<unknown>): Promise<string> => {
    const startedAt = Date.now();
    let replicas: Awaited<ReturnType<Platform['replicas']>> = [];
    const { count, failures } = await customers.during(async () => {
      await act();
      replicas = await platform.replicas();
      await assertOk(
        [...replicas[0]!.exec, 'networkdb', 'status'],
        replicas.length,
        kind === 'crash',
      );
      await until(
        'a run of the task',
        () => logs.runsSince(startedAt).length > 0,
        LIMIT_MS,
        () => '',
        500,
      );
    });
    await customers.assertNothingLost(replicas.map(({ address }) => address));
    if (kind === 'orderly') assert.deepEqual(failures, [], `of ${count} requests, some failed`);
    if (kind !== 'crash')
      assert.deepEqual(logs.repeatedRunsSince(startedAt), [], 'the task ran twice');
    return `${failures.length} of ${count} requests failed`;
  };
  return (name, kind, act) =>
    step(name, () =>
      check(kind, act).catch((error: unknown) => {
        console.error(logs.tail());
        throw error;
      }),
    );
}

/**
 * Asserts that `networkdb status` says OK. A busy test machine stalls the replicas, and the verdict rightly says so
 * for a minute, so that finding alone is waited out.
 */
export async function assertOk(
  status: readonly string[],
  members: number,
  mayTakeTime = false,
): Promise<void> {
  const deadline = performance.now() + LIMIT_MS;
  for (;;) {
    const output = await run([...status, '--json']).catch((error: unknown) => {
      const { output: printed } = error as { output: string };
      if (printed === '') throw error;
      return printed;
    });
    const { summary, findings } = JSON.parse(output) as {
      summary: string;
      findings: { code: string }[];
    };
    if (summary === `OK, ${members} member${members === 1 ? '' : 's'}`) return;
    const onlyStalls = findings.length > 0 && findings.every(({ code }) => code === 'stall');
    assert.ok((onlyStalls || mayTakeTime) && performance.now() < deadline, output);
    await delay(3_000);
  }
}

export function newKey(): string {
  return randomBytes(32).toString('hex');
}
