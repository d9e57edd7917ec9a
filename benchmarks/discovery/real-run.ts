import { cellText } from '../../testkit/report/report.ts';
import type { Figures } from '../framework/bench.ts';
import { rotated } from '../framework/runs.ts';
import type { EventName } from './events.ts';
import { PLAY } from './events.ts';
import { Loopback } from './loopback.ts';
import { BACKENDS, RealFleet } from './real-fleet.ts';
import type { Side } from './sides.ts';
import type { Outcome } from './tables.ts';

/*
 * One run of all sides. They mostly wait for timers, so they meet each event at the same time. Starting a process takes
 * much processor time, so that happens between the events, and the measured starts take turns.
 */

interface Player {
  readonly side: Side;
  readonly fleet: RealFleet;
  readonly figures: Partial<Record<EventName, Figures>>;
  error?: string;
}

/** A side that fails drops out of the run, and the others go on. @returns the outcomes in the order of `sides` */
export async function playReal(
  sides: readonly Side[],
  events: readonly EventName[],
  run: number,
  folderOf: (side: Side) => string,
): Promise<Outcome[]> {
  const players: Player[] = [];
  const all = (what: string, work: (player: Player) => Promise<unknown>): Promise<unknown> =>
    Promise.all(players.map((player) => attempt(player, what, work)));
  try {
    for (const side of sides) {
      const fleet = new RealFleet(side.settings, folderOf(side), await Loopback.open());
      players.push({ side, fleet, figures: {} });
    }
    await all('the set-up', ({ fleet }) => fleet.open());
    for (const event of events) {
      const count = event === 'start' ? BACKENDS - 1 : BACKENDS;
      await all(`before ${event}`, ({ fleet }) => fleet.fill(count));
      const play = async ({ side, fleet, figures }: Player): Promise<void> => {
        const found = (figures[event] = await PLAY[event](fleet));
        const texts = Object.entries(found).map(([name, value]) => `${name} ${cellText(value)}`);
        console.error(`run ${run + 1}, ${event}, ${side.name}: ${texts.join(', ')}`);
      };
      if (event !== 'start') await all(event, play);
      else for (const player of rotated(players, run)) await attempt(player, event, play);
    }
    return players;
  } finally {
    await Promise.all(players.map(({ fleet }) => fleet.close()));
  }
}

async function attempt(
  player: Player,
  what: string,
  work: (player: Player) => Promise<unknown>,
): Promise<void> {
  if (player.error !== undefined) return;
  try {
    await work(player);
  } catch (error) {
    player.error = `${player.side.name}, ${what}: ${(error as Error).message}`;
    console.error(player.error);
    await player.fleet.close();
  }
}
