import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';

import { missing } from '../../../testkit/system/needs.ts';
import type { Report } from './stage.ts';
import { Stage, TOOLS } from './stage.ts';

/*
 * Stages six faults, each in a cluster of real processes. After a wait, `networkdb status`, `networkdb ui` and the
 * page of `diagnostics()` must name it, and all must turn green once it is cured. It needs root:
 *
 *   npm run test:faults -- [--minutes 5] [FAULT ...]
 */

interface Fault {
  readonly size: number;
  /** Starts the fault. @returns its cure */
  readonly begin: (stage: Stage) => Cure | Promise<Cure>;
  /** Must match the summary and the problems, one to a line. */
  readonly named: RegExp;
  /** For the page of `diagnostics()`, if it cannot know as much. */
  readonly namedInside?: RegExp;
}

type Cure = () => unknown;

const FAULTS: Readonly<Record<string, Fault>> = {
  kill: {
    size: 3,
    named: /api-3 at \S+ is dead for .*: nobody listens there/,
    begin: (stage) => {
      stage.member(3).kill();
      return () => stage.start(3);
    },
  },
  split: {
    size: 6,
    named:
      /^SPLIT for .*\napi-1 api-2 api-3 \| api-4 api-5 api-6 +UDP and TCP are blocked.*\nshop\/flags: 1 key differs/,
    namedInside:
      /^CUT OFF from 3 of 6 .*\napi-1 api-2 api-3 \| api-4 api-5 api-6 .* the cluster is split/,
    begin: async (stage) => {
      const [near, far] = [
        [1, 2, 3],
        [4, 5, 6],
      ].map((side) => side.map((at) => stage.machine(at)));
      for (const one of near!) {
        for (const other of far!) await Promise.all([one.dropFrom(other), other.dropFrom(one)]);
      }
      stage.member(5).send('write');
      return async () => {
        stage.member(5).send('behave');
        for (const machine of [...near!, ...far!]) await machine.heal();
      };
    },
  },
  reader: {
    size: 3,
    named: /api-3 reads the channel shop\/orders too slowly/,
    begin: (stage) => {
      stage.member(2).send('publish');
      stage.member(3).send('read slowly');
      return () => stage.member(3).send('behave');
    },
  },
  key: {
    size: 3,
    named: /api-3 at \S+ is dead.*the process there has another key/,
    begin: async (stage) => {
      await stage.start(3, { key: '09'.repeat(32) });
      return () => stage.start(3);
    },
  },
  disk: {
    size: 3,
    named: /api-3 has been unable to write \S+ for .*(ENOSPC|space)/,
    begin: async (stage) => {
      const disk = join(stage.folder, 'disk');
      mkdirSync(disk);
      execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=256k', 'tmpfs', disk]);
      stage.context.defer(() => execFileSync('umount', ['--lazy', disk]));
      await stage.start(3, { file: join(disk, 'tables') });
      assert.throws(() => writeFileSync(join(disk, 'filler'), new Uint8Array(300_000)), /ENOSPC/);
      stage.member(2).send('write');
      return () => {
        stage.member(2).send('behave');
        rmSync(join(disk, 'filler'));
      };
    },
  },
  loop: {
    size: 3,
    named: /the event loop of api-3 stalls/,
    begin: (stage) => {
      stage.member(3).send('block');
      return () => stage.member(3).send('behave');
    },
  },
};

/** Longer than any problem stays a finding after its cure. */
const CURE_LIMIT_MS = 240_000;

function textOf({ summary, findings }: Report): string {
  return [summary, ...findings.map(({ problem }) => problem)].join('\n');
}

/** @returns how many seconds it took until all tools said OK */
async function untilGreen(stage: Stage): Promise<number> {
  const began = Date.now();
  for (const tool of TOOLS) {
    for (
      let report = await stage.ask(tool);
      report.verdict !== 'OK';
      report = await stage.ask(tool)
    ) {
      assert.ok(Date.now() - began < CURE_LIMIT_MS, `${tool} still says ${textOf(report)}`);
      await sleep(15_000);
    }
  }
  return Math.round((Date.now() - began) / 1000);
}

async function play(name: string, fault: Fault, stage: Stage, waitMs: number): Promise<void> {
  await untilGreen(stage);
  const cure = await fault.begin(stage);
  await sleep(waitMs);
  for (const tool of TOOLS) {
    const text = textOf(await stage.ask(tool));
    console.log(`${name}, ${tool}: ${text.replaceAll('\n', '\n    ')}`);
    assert.match(text, (tool === 'diagnostics' ? fault.namedInside : undefined) ?? fault.named);
  }
  await cure();
  console.log(`${name}: ok, all green ${await untilGreen(stage)} s after the cure`);
}

const { values, positionals } = parseArgs({
  options: { minutes: { type: 'string', default: '0.75' } },
  allowPositionals: true,
});
const waitMs = 60_000 * Number(values.minutes);
const names = positionals.length > 0 ? positionals : Object.keys(FAULTS);
const problems = [
  ...missing(['root', 'ip', 'iptables', 'nsenter']),
  ...(waitMs > 0 ? [] : ['--minutes needs a number above 0']),
  ...names.flatMap((name) =>
    name in FAULTS ? [] : `${name} is none of: ${Object.keys(FAULTS).join(' ')}`,
  ),
];
if (problems.length > 0) {
  console.error(problems.join('\n'));
  process.exit(2);
}

const undos: (() => unknown)[] = [];
const cleanUp = async (): Promise<void> => {
  for (let undo = undos.pop(); undo !== undefined; undo = undos.pop()) await undo();
};
for (const signal of ['SIGINT', 'SIGTERM']) {
  process.once(signal, () => void cleanUp().finally(() => process.exit(130)));
}
try {
  const staged = [];
  // One process at a time, so that starting them stalls no other.
  for (const name of names) {
    const folder = mkdtempSync(join(tmpdir(), 'networkdb-faults-'));
    undos.push(() => rmSync(folder, { recursive: true, force: true }));
    const fault = FAULTS[name]!;
    const stage = new Stage({ defer: (undo) => undos.push(undo) }, folder, fault.size);
    for (let number = 1; number <= fault.size; number += 1) await stage.start(number);
    await stage.startUi();
    staged.push({ name, fault, stage });
  }
  await Promise.all(
    staged.map(({ name, fault, stage }) =>
      play(name, fault, stage, waitMs).catch((error: unknown) => {
        console.log(`${name}: FAILED, ${(error as Error).message}`);
        process.exitCode = 1;
      }),
    ),
  );
} finally {
  await cleanUp();
}
