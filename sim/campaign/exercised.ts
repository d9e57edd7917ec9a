/**
 * Minimum coverage counts, so that a campaign cannot pass by doing nothing. A batch of 300 good runs misses one with a
 * probability below 1 in 10,000. That estimate comes from the plans where they determine the count (keys, runs that
 * reap tombstones), and from about 600 measured runs. The minimums are low on purpose, to avoid false alarms.
 */

/** Coverage is checked in campaigns of at least this many runs. */
export const ENOUGH_RUNS = 300;

/** Minimum counts per {@link ENOUGH_RUNS} runs. Values below 1 affect only larger campaigns. */
const LEAST: Readonly<Record<string, number>> = {
  crashes: 20,
  'crashes while paused': 0.5,
  leaves: 20,
  pauses: 12,
  newcomers: 60,
  'returns under the old name': 5,
  'returns under another name': 1,
  'returns at another host': 2,
  'returns with the old disk': 2,
  'returns with no disk': 2,
  'splits of all': 1,
  'splits of packets': 1,
  'splits of streams': 1,
  'cuts oneWay': 5,
  'cuts both': 1,
  'packets clogged': 15,
  'pieces of streams clogged': 3,
  'lookups that failed': 3,
  'lookups that were late': 0.5,
  'clock rates': 7,
  'clock jumps': 7,
  'keys added': 15,
  'keys used': 5,
  'keys removed': 1,
  'networks left': 20,
  'writes: create': 300,
  'writes: update': 40,
  'writes: set': 300,
  'writes: delete': 25,
  races: 35,
  'large values': 50,
  'watches compared': 100,
  'tables read': 500,
  'runs that forgot': 5,
  'packets lost': 1_000,
  'packets cut': 300,
  'packets doubled': 1_000,
  'packets reordered': 1_000,
  'packets with jitter': 8_000,
  'packets above the mtu': 80,
  suspicions: 120,
  refutations: 35,
  'suspects asked': 50,
  'suspects that answered': 0.5,
  'first exchanges judged': 0.5,
  'forged tombstones': 50,
  'members declared dead': 100,
  'returns of the lost': 8,
  'bulk syncs': 1_000,
  'write conflicts': 5,
  'entries reaped': 0.5,
  'ghosts answered': 0.5,
  'early events replayed': 50,
  'name conflicts': 0.5,
  'checked: member': 2_000,
  'checked: entry': 3_000,
  'checked: owner': 300,
  'checked: sum': 1_000,
  'checked: size': 50_000,
  'checked: residue': 2_000,
};

/** Returns one line for each count below its minimum. */
export function idleOf(counts: Readonly<Record<string, number>>, runs: number): readonly string[] {
  return Object.entries(LEAST).flatMap(([what, least]) => {
    const wanted = Math.floor((least * runs) / ENOUGH_RUNS);
    const times = counts[what] ?? 0;
    return times >= wanted ? [] : [`${what}: ${times} times, expected at least ${wanted}`];
  });
}
