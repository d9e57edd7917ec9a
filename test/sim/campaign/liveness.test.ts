// The campaign's liveness mode, without its random faults.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Liveness, Sickness } from '../../../sim/campaign/liveness/settings.ts';
import { MemberWithoutTcp } from '../../../sim/campaign/liveness/without-tcp.ts';
import { replayLine } from '../../../sim/campaign/report.ts';
import type { Outcome } from '../../../sim/campaign/run/outcome.ts';
import { planOf, reduced } from '../../../sim/campaign/run/plan.ts';
import { run } from '../../../sim/campaign/run/run.ts';
import type { Variant } from '../../../sim/campaign/run/settings.ts';
import { FAULTS, PLAIN } from '../../../sim/campaign/run/settings.ts';
import { slow, slowAfterFirst } from '../../support/slow.ts';

const LIVENESS: Variant = { ...PLAIN, isLiveness: true };
const BUSY = { forMs: 150, everyMs: 800 };
const LOOP = { kind: 'crash loop', upMs: 10, downMs: 300, keeps: 'address' } as const;
const PROXY = { kind: 'resetting proxy', downMs: 10, turnMs: 350 } as const;
const CUT = { kind: 'cut one way', direction: 'inbound', mode: 'all', isOnePath: false } as const;

/** Runs two healthy members beside a sick one. */
async function beside(
  sick: Sickness,
  busy: Liveness['busy'],
  variant = LIVENESS,
): Promise<Outcome> {
  const { settings } = reduced(planOf(1, variant), { nodes: 3, off: FAULTS });
  const liveness = { core: 2, sick: [sick], busy, isEarly: false, joinsAfter: 2, rotatesAfter: 4 };
  const usual = { profile: 'lan', wire: 'protobuf', route: 'auto', compression: null } as const;
  return run({ settings: { ...settings, ...usual, liveness }, steps: [] });
}

const works = slowAfterFirst();
for (const sick of [
  { kind: 'vanished' },
  { kind: 'frozen' },
  { kind: 'stuttering', forMs: 900, everyMs: 1_000 },
  LOOP,
  CUT,
  PROXY,
  { kind: 'killed', addressGoesAfterMs: 20 },
] as const) {
  // @shows sick-1 sick-2 sick-3 sick-4 sick-5 sick-6 sick-7 sick-8 sick-9 sick-11
  works(`busy members do every duty within its bound beside a sick one: ${sick.kind}`, async () => {
    const { counts, problem } = await beside(sick, BUSY);
    assert.equal(problem, null);
    assert.deepEqual([counts['liveness: admits'], counts['liveness: rotates']], [1, 1]);
    assert.ok(counts['liveness: flushes']! > 100 && counts['liveness: calls']! > 100);
  });
}

slow(
  'a crash loop at ever new addresses holds up no flush or rotation, and leaves no pile',
  async () => {
    assert.equal((await beside({ ...LOOP, keeps: 'nothing' }, null)).problem, null);
  },
);

for (const upMs of [10, 100]) {
  slow(
    `a crash loop under a fixed name holds up no work, if each process lives ${upMs} ms`,
    async () => {
      const { problem } = await beside({ ...LOOP, upMs, keeps: 'address and name' }, null);
      assert.equal(problem, null);
    },
  );
}

test('a member without TCP is excused only from the flushes of a writer that it has never listed', () => {
  const member = new MemberWithoutTcp(['old']);
  member.lists('heard of');
  const confirms = ['old', 'heard of', 'missed'].map((writer) => member.canConfirm(writer));
  assert.deepEqual(confirms, [true, true, false]);
});

test('small packets excuse a member without TCP only if it needs a repair', () => {
  const entry = { key: 'k', value: 'v', owner: 'writer', time: 1 };
  const core = { tables: { t0: [entry] }, tombstones: 1 };
  for (const [own, fitsPacket, confirms] of [
    [core, false, true],
    [{ ...core, tables: { t0: [] } }, true, true],
    [{ ...core, tables: { t0: [] } }, false, false],
    [{ ...core, tombstones: 0 }, false, false],
  ] as const) {
    const member = new MemberWithoutTcp(['writer']);
    member.compare(own, [core], fitsPacket);
    assert.equal(member.canConfirm('writer'), confirms);
  }
});

slow('the seeds that CI runs have every sickness, beside a quiet core and a busy one', () => {
  const pairs = Array.from({ length: 40 }, (_, at) => {
    const { busy, sick } = planOf(at + 1, LIVENESS).settings.liveness!;
    return sick.map(({ kind }) => `${kind} ${busy === null}`);
  });
  assert.equal(new Set(pairs.flat()).size, 14);
  assert.match(replayLine(planOf(1, LIVENESS)), /--seed 1 --seeds 1 --liveness$/);
});
