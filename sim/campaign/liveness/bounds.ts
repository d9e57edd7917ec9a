import { suspicionMinMs } from '../../../src/memberlist/members/formulas.ts';
import { resolveNetworkDBConfig } from '../../../src/networkdb/index.ts';
import type { Settings } from '../run/settings.ts';
import type { Liveness, Sickness } from './settings.ts';

/*
 * What the healthy members (the core) must still do while others are faulty (sick), and within what time.
 * docs/reference/failures.md states the main bounds for users.
 *
 * A busy core is blocked for up to two thirds of the time in stalls of up to 0.4 s, or for 130 ms in every turn. Beside
 * a stuttering member, a rotation may take 18 of its pauses longer, and other work six (`PAUSES`). A join that fetches
 * large tables from it can need ten, which exceeds that bound.
 * If that member has missed the news of a failure, it needs up to ten pauses for each probe interval. `callAny()` may
 * need one repeat for each sick member, and another if a repeat tries a failed server again.
 */

export const DUTIES = [
  'regroups',
  'stays',
  'drops',
  'flushes',
  'skips',
  'calls',
  'shards',
  'tasks',
  'admits',
  'rotates',
  'traffic',
  'avoids',
  'lists',
] as const;

export type Duty = (typeof DUTIES)[number];

/** Times are in virtual milliseconds. */
export interface Bounds {
  /** The probe interval, which also sets the pace of the work. */
  readonly intervalMs: number;
  /** For work that needs no sick member. */
  readonly promptMs: number;
  /** For dropping a process that was killed on a machine that still runs. */
  readonly killedMs: number;
  /** For dropping a member that is silent. */
  readonly silentMs: number;
  /** For suspecting the only sick member, if that is dead. Otherwise null. */
  readonly suspectMs: number | null;
  /** For work that needs every member, from the moment when the silent ones have been dropped. */
  readonly everybodyMs: number;
  /** What shards and tasks may take on top, because a member that gets no packets notices a failure only by itself. */
  readonly deafMs: number;
  /** For healing what the random faults have left: partitions, and members that are not ready. */
  readonly regroupMs: number;
}

/** What a member may send to each other one in ten seconds, on average. */
export const TRAFFIC = { packets: 200, connections: 20, bytes: 80_000 } as const;

const DEAD: readonly Sickness['kind'][] = ['frozen', 'vanished', 'killed'];

/** How many times as long everything may take on a busy core. */
const BUSY_FACTOR = 3;
/** The same for prompt work. A flush on a new connection needs four round trips, and each can meet two stalls. */
const BUSY_PROMPT_FACTOR = 5;
/** For how many pauses of a stuttering member one piece of work may wait. */
const PAUSES = 6;
/** For how many dials that time out, where a member stays alive but no connection reaches it. */
const DIALS = 2;

export function boundsOf({ profile }: Settings, { busy, core, sick }: Liveness): Bounds {
  const { awareness, limits, probe, suspicion } = resolveNetworkDBConfig({ profile }).memberlist;
  const intervalMs = probe.intervalMs as number;
  const factor = busy === null ? 1 : BUSY_FACTOR;
  const size = { memberCount: core + sick.length, probeIntervalMs: intervalMs };
  // Processes at ever new addresses use up the probes, so the first suspicion of another member may come late.
  const lasting = sick.filter((it) => it.kind !== 'crash loop' || changesAddress(it));
  const isOneDead = lasting.length === 1 && lasting.every(({ kind }) => DEAD.includes(kind));
  // Sick members may confirm no suspicion, which then lasts for Lifeguard's longest timeout. Nobody waits for a
  // crash loop to confirm, but the loop may take as long as the shortest timeout to show.
  const isConfirmed = isOneDead && core > 1;
  const timeouts = isConfirmed ? 2 : suspicion.maxTimeoutMult;
  const suspicionMs = timeouts * suspicionMinMs({ mult: suspicion.mult, ...size });
  // A lone survivor cannot tell whether it is the one that is cut off. Its probes slow down, and nobody confirms them.
  // A crash loop at new addresses leaves several dead members in its list.
  const isLone = core === 1 && (sick.length > 1 || sick.some(changesAddress));
  const probesMs = (6 + (isLone ? awareness.maxMult * sick.length : 0)) * intervalMs;
  const silentMs = factor * (probesMs + suspicionMs);
  const killedMs = isLone ? silentMs : factor * 10 * intervalMs;
  const delayOf = (it: Sickness): number => {
    if (it.kind === 'stuttering') return PAUSES * it.forMs;
    if (it.kind === 'resetting proxy') return PAUSES * it.turnMs + it.downMs;
    const blocksTcp = it.kind === 'cut one way' && it.mode !== 'packets';
    return blocksTcp && (it.mode === 'streams' || it.isOnePath)
      ? DIALS * limits.streamTimeoutMs
      : 0;
  };
  const isDeaf = (it: Sickness): boolean =>
    it.kind === 'cut one way' &&
    it.direction === 'inbound' &&
    it.mode === 'packets' &&
    !it.isOnePath;
  return {
    intervalMs,
    promptMs: (busy === null ? 1 : BUSY_PROMPT_FACTOR) * intervalMs,
    killedMs,
    silentMs,
    suspectMs: isOneDead && sick.length === 1 ? factor * intervalMs : null,
    everybodyMs: killedMs + Math.max(...sick.map(delayOf)),
    deafMs: sick.length > 1 && sick.some(isDeaf) ? silentMs : 0,
    regroupMs: silentMs + 120 * intervalMs,
  };
}

function changesAddress(it: Sickness): boolean {
  return it.kind === 'crash loop' && it.keeps === 'nothing';
}
