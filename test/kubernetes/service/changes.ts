import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';

import { until } from '../../interop/system/until.ts';
import { LIMIT_MS, run } from '../sandbox/programs.ts';
import type { Stage } from '../stage.ts';
import type { Upstreams } from './customers.ts';
import { Customers, instancesAt } from './customers.ts';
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
 * - `orderly`: nothing, not even a call through the registry.
 * - `outage`: requests and runs of the task, since no replica runs for a while.
 * - `crash`: requests, and missed or repeated runs of the task. And the others need a moment to notice.
 */
export type Kind = 'orderly' | 'outage' | 'crash';

export type Change = (name: string, kind: Kind, act: () => Promise<unknown>) => Promise<void>;

/** Returns the function that makes a change under steady requests, and checks what became of the service. */
export function changesOn(platform: Platform, { step, isShort }: Stage): Change {
  const { logs } = platform;
  const customers = new Customers(platform.upstreams);
  const check = async (kind: Kind, act: () => Promise<unknown>): Promise<string> => {
    const startedAt = Date.now();
    let remark = '';
    let replicas: Awaited<ReturnType<Platform['replicas']>> = [];
    const { count, calls, failures } = await customers.during(async () => {
      await act();
      // The runs that an outage or a crash has cost must not be counted against the next change.
      const runsFrom = kind === 'orderly' ? startedAt : Date.now();
      replicas = await platform.replicas();
      const status = [...replicas[0]!.exec, 'networkdb', 'status'];
      remark = await assertOk(status, {
        members: replicas.length,
        isShort,
        mayTakeTime: kind === 'crash',
      });
      await untilAllListAll(replicas.map(({ address }) => address));
      await until(
        'a run of the task',
        () => logs.runsSince(runsFrom).length > 0,
        LIMIT_MS,
        () => '',
        500,
      );
    });
    await customers.assertNothingLost(replicas.map(({ address }) => address));
    if (kind === 'orderly') assert.deepEqual(failures, [], `of ${count} requests, some failed`);
    assert.ok(calls > 0, 'no request was answered through the registry');
    if (kind !== 'crash')
      assert.deepEqual(logs.repeatedRunsSince(startedAt), [], 'the task ran twice');
    const missed = logs.missedRunsSince(startedAt);
    if (kind === 'orderly') assert.deepEqual(missed, [], 'nobody ran the task');
    return `${failures.length} of ${count} requests failed, ${calls} went through the registry, ${missed.length} runs missed${remark && `; ${remark}`}`;
  };
  return (name, kind, act) =>
    step(name, () =>
      check(kind, act).catch((error: unknown) => {
        console.error(logs.tail());
        throw error;
      }),
    );
}

/** The cluster is already whole, so this only covers a first health check, or a stall of the test machine. */
const LISTED_MS = 10_000;

/** Waits until each replica's registry lists exactly these replicas. */
async function untilAllListAll(addresses: readonly string[]): Promise<void> {
  const running = addresses.map((address) => `http://${address}`).sort();
  let lists: string[][] = [];
  const areRight = async (): Promise<boolean> => {
    lists = await Promise.all(addresses.map(instancesAt));
    return lists.every((list) => isDeepStrictEqual(list, running));
  };
  const describe = () => ({ running, lists });
  await until('every list to equal the running replicas', areRight, LISTED_MS, describe, 250);
}

/**
 * Asserts that `networkdb status` says OK. A busy test machine stalls the replicas, and the verdict rightly says so
 * for a minute, and longer if a stalled replica fell behind. The full run waits that out. The short one has no time to,
 * and accepts those findings alone.
 *
 * When five pods start at once on such a machine, one may get a tenth of a core. Its first changes then wait for seconds
 * behind the rewrite of its tables file. That warning is true too, and stays for ten minutes, so both runs accept it.
 *
 * @param mayTakeTime - whether any finding is waited out
 * @returns a remark on stalls, or empty
 */
export async function assertOk(
  status: readonly string[],
  {
    members,
    isShort,
    mayTakeTime = false,
  }: { members: number; isShort: boolean; mayTakeTime?: boolean },
): Promise<string> {
  const deadline = performance.now() + LIMIT_MS;
  let remark = '';
  for (;;) {
    const output = await run([...status, '--json']).catch((error: unknown) => {
      const { output: printed } = error as { output: string };
      if (printed === '') throw error;
      return printed;
    });
    const { verdict, groups, findings } = JSON.parse(output) as Verdict;
    const problems = findings.map(({ problem }) => problem);
    const isWhole = groups.flat().length === members;
    if (isWhole && verdict === 'OK') return remark;
    remark = findings.find(({ code }) => code === 'stall')?.problem ?? remark;
    const rest = findings.filter(({ problem }) => !SAVED_LATE.test(problem));
    if (isWhole && verdict === 'DEGRADED' && rest.length === 0)
      return 'a tables file was saved late';
    const isFromStall = (code: string): boolean => ['stall', 'WARN_MEMBER_BEHIND'].includes(code);
    const onlyStalls =
      isWhole && remark !== '' && rest.length > 0 && rest.every(({ code }) => isFromStall(code));
    if (onlyStalls && isShort) return remark;
    assert.ok(
      (onlyStalls || mayTakeTime) && performance.now() < deadline,
      [`${verdict}: ${groups.join(' | ')}`, ...problems].join('\n'),
    );
    await delay(3_000);
  }
}

const SAVED_LATE = /WARN_TABLES_FILE: changes wait for seconds/;

interface Verdict {
  readonly verdict: string;
  readonly groups: readonly (readonly string[])[];
  readonly findings: readonly { readonly code: string; readonly problem: string }[];
}

export function newKey(): string {
  return randomBytes(32).toString('hex');
}
