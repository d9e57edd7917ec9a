import type { Audit } from './ledger.ts';
import { byTable } from './ledger.ts';
import type { Met } from './expectations.ts';
import type { TableName } from './processes/messages.ts';
import type { Orchestra } from './processes/orchestra.ts';
import type { Tally } from './request-load.ts';

/** The results of a run, used for `--json` and the summary. */

/** Measured times in milliseconds; null for stages that were not reached. */
export interface Times {
  /** From starting the first process until all are listening. */
  startedMs: number | null;
  /** From the first join until every member sees all members alive. */
  formedMs: number | null;
  /** From publishing the endpoint records until every member has them all. */
  endpointsConvergedMs: number | null;
  /** From publishing the data set until every member has it. */
  datasetConvergedMs: number | null;
  /** From adding the new key until every member has removed the old one. */
  rotationMs: number | null;
  /** From SIGKILL until the last member detects the failure. */
  detectedMs: number | null;
  /** From SIGKILL until every member has dropped the victim's entries. */
  vanishedMs: number | null;
  /** From the restart until all members, including the restarted one, have the same entries. */
  returnedMs: number | null;
  /** From the leave until every member has seen it and dropped the member's entries. */
  leftMs: number | null;
  /** From the canary's first 503 until `networkdb doctor` has named it. */
  diagnosedMs: number | null;
  /** From killing all members until each has every confirmed write again. */
  restoredMs: number | null;
  totalMs: number | null;
}

/** Resource usage of a process. */
export interface ProcessUse {
  readonly pid: number;
  readonly rssBytes: number;
  readonly cpuMs: number;
}

/** The requests that the client began in one stage. */
export interface StageTally extends Tally {
  readonly stage: string;
}

/** The output of `--json`. */
export interface Figures {
  readonly ok: boolean;
  /** The expectation that failed. */
  readonly failed?: {
    readonly expectation: string;
    readonly seen: string;
    readonly waitedMs: number;
  };
  readonly nodeVersion: string;
  readonly members: number;
  readonly expectations: number;
  /** Entries that every member held at the end, by table. */
  readonly entries: Readonly<Record<TableName, number>>;
  readonly times: Readonly<Times>;
  /** Writes acknowledged during the key rotation. */
  readonly writesUnderRotation: number;
  /** Writes that were confirmed just before all members were killed, and that each had again afterwards. */
  readonly confirmedBeforeKill: number;
  /** Times that a member was suspected, rightly or not. */
  readonly suspicions: number;
  /** Hash of each table at the end, equal on all members. */
  readonly hashes: Readonly<Record<TableName, string>>;
  /** Entries checked against the ledger, summed over members and audits. */
  readonly compared: number;
  readonly lost: number;
  readonly ghosts: number;
  readonly requests: readonly StageTally[];
  readonly comparisons: readonly Audit[];
  readonly processes: Readonly<Record<string, ProcessUse>>;
}

/** Measurements collected during the run. */
export interface Measured {
  readonly times: Times;
  readonly audits: Audit[];
  readonly requests: StageTally[];
  writesUnderRotation: number;
  confirmedBeforeKill: number;
}

/** Returns empty measurements. */
export function nothingMeasured(): Measured {
  return {
    times: {
      startedMs: null,
      formedMs: null,
      endpointsConvergedMs: null,
      datasetConvergedMs: null,
      rotationMs: null,
      detectedMs: null,
      vanishedMs: null,
      returnedMs: null,
      leftMs: null,
      diagnosedMs: null,
      restoredMs: null,
      totalMs: null,
    },
    audits: [],
    requests: [],
    writesUnderRotation: 0,
    confirmedBeforeKill: 0,
  };
}

/** Puts the figures of a run together. */
export function collectFigures(o: {
  readonly measured: Measured;
  readonly orchestra: Orchestra;
  readonly met: readonly Met[];
  readonly failed: NonNullable<Figures['failed']> | null;
}): Figures {
  const { times, audits, writesUnderRotation, confirmedBeforeKill } = o.measured;
  const last = audits.at(-1);
  const sum = (valueOf: (audit: Audit) => number): number =>
    audits.reduce((total, audit) => total + valueOf(audit), 0);
  const rounded = Object.entries(times).map(([name, ms]: [string, number | null]) => [
    name,
    ms === null ? null : Math.round(ms),
  ]);
  return {
    ok: o.failed === null,
    ...(o.failed === null ? {} : { failed: o.failed }),
    nodeVersion: process.version,
    members: o.orchestra.all().length,
    expectations: o.met.length,
    entries: last?.entries ?? byTable(() => 0),
    times: Object.fromEntries(rounded) as Times,
    writesUnderRotation,
    confirmedBeforeKill,
    suspicions: o.orchestra.sightings.filter(({ event }) => event === 'suspect').length,
    hashes: last?.hashes ?? byTable(() => ''),
    compared: sum((audit) => audit.compared),
    lost: sum((audit) => audit.lost),
    ghosts: sum((audit) => audit.ghosts),
    requests: o.measured.requests,
    comparisons: audits,
    processes: Object.fromEntries(
      o.orchestra
        .all()
        .map(({ name, pid, latest }) => [
          name,
          { pid, rssBytes: latest?.rssBytes ?? 0, cpuMs: latest?.cpuMs ?? 0 },
        ]),
    ),
  };
}
