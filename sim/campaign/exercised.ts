/*
 * Minimum coverage counts, so that a campaign cannot pass by doing nothing. Each is at most a sixth of what a campaign
 * usually reaches, to avoid false alarms.
 */

/** Coverage is checked in campaigns of at least this many runs. */
export const ENOUGH_RUNS = 300;

/** Minimum counts per {@link ENOUGH_RUNS} runs. Values below 1 affect only larger campaigns. */
const LEAST: Readonly<Record<string, number>> = {
  crashes: 10,
  'crashes while paused': 3,
  'vanished machines': 7,
  newcomers: 70,
  'lone starts': 8,
  'second starts': 9,
  deploys: 3,
  blackouts: 7,
  'returns under the old name': 8,
  'returns under another name': 7,
  'returns at another host': 0.5,
  'returns with the old disk': 10,
  'returns with no disk': 5,
  'splits of all': 10,
  'splits of packets': 0.5,
  'splits of streams': 0.5,
  'cuts oneWay': 5,
  'cuts both': 0.5,
  'packets clogged': 100,
  'pieces of streams clogged': 30,
  'links refused': 100,
  'lookups that failed': 20,
  'lookups that were late': 30,
  'clock rates': 5,
  'clock jumps': 4,
  'wrong dates': 8,
  'silences longer than reapEntryMs': 3,
  'runs that forgot': 0.5,
  'keys added': 8,
  'keys used': 3,
  'keys removed': 1,
  rotations: 20,
  revocations: 7,
  'strays that rotated': 10,
  'keys replaced by file': 7,
  'keys replaced by hand': 9,
  'knocks admitted': 30,
  'knocks refused': 10,
  races: 20,
  'forged tombstones': 6,
  'packets lost': 1000,
  'packets cut': 1000,
  'packets doubled': 900,
  'packets reordered': 2000,
  'packets with jitter': 8000,
  'packets above the mtu': 500,
  suspicions: 300,
  refutations: 40,
  'suspects asked': 100,
  'members declared dead': 300,
  'returns of the lost': 50,
  'bulk syncs': 1000,
  'entries reaped': 7,
  'ghosts answered': 7,
  'early events replayed': 200,
  'name conflicts': 0.5,
  'told: wrote': 6000,
  'told: misused': 40,
  'told: saw': 20000,
  'told: conflict': 500,
  'told: read': 3000,
  'told: exited': 30,
  'told: paused': 20,
  'told: left': 200,
  'told: flushed': 200,
  'told: sending': 900,
  'told: received': 2000,
  'told: lost': 40,
  'told: called': 200,
  'told: tracked': 300,
  'told: elected': 300,
  'told: drained': 20,
  'told: tagged': 20,
  'checked: member': 4000,
  'checked: entry': 20000,
  'checked: lasting': 8000,
  'checked: expiring': 200,
  'checked: owner': 600,
  'checked: sum': 7000,
  'checked: size': 200000,
  'checked: residue': 3000,
};

/** Returns one line for each count below its minimum. */
export function idleOf(counts: Readonly<Record<string, number>>, runs: number): readonly string[] {
  return Object.entries(LEAST).flatMap(([what, least]) => {
    const wanted = Math.floor((least * runs) / ENOUGH_RUNS);
    const times = counts[what] ?? 0;
    return times >= wanted ? [] : [`${what}: ${times} times, expected at least ${wanted}`];
  });
}
