import type { Wipe } from '../../codec/index.ts';
import { MAX_WIPES } from '../../codec/index.ts';
import type { Clock } from '../../runtime/index.ts';
import { startOfClocks } from '../store/clocks.ts';
import { isValidName } from '../store/names.ts';
import type { TableClock } from '../store/table-clock.ts';
import { dateOfTime } from '../store/table-clock.ts';

/*
 * The latest wipe of each network (`copies/keepers/wipes.ts`). A holder that has missed one may return at any time, so
 * every node remembers them, saves them in its tables file, and tells each node that joins the cluster. They may
 * arrive in any order: a later wipe replaces an earlier one, and one that is undone stays so.
 */

/** The recent wipes in the cluster. */
export class KnownWipes {
  /** Called when the tables file lacks a wipe. */
  onUnsaved: (() => void) | null = null;
  /** In the order of their arrival. */
  readonly #wipes = new Map<string, Wipe>();
  readonly #saved = new WeakSet<Wipe>();
  readonly #clock: Pick<Clock, 'wallTime'>;
  readonly #tableClock: TableClock;
  readonly #keptMs: number;
  #hasUnsaved = false;

  constructor(clock: Pick<Clock, 'wallTime'>, tableClock: TableClock, keptMs: number) {
    this.#clock = clock;
    this.#tableClock = tableClock;
    this.#keptMs = keptMs;
  }

  of(network: string): Wipe | undefined {
    const wipe = this.#wipes.get(network);
    return wipe !== undefined && this.#isRecent(wipe) ? wipe : undefined;
  }

  /** The time up to which a network's entries are wiped, unless that has been undone. */
  upTo(network: string): number | undefined {
    const wipe = this.of(network);
    return wipe?.isUndone === false ? wipe.upTo : undefined;
  }

  all(): Wipe[] {
    return [...this.#wipes.values()].filter((it) => this.#isRecent(it));
  }

  /** @returns whether it is news */
  note(wipe: Wipe, isSaved = false): boolean {
    const { isUndone, network, upTo } = wipe;
    const known = this.#wipes.get(network);
    const isLater =
      known === undefined ||
      dateOfTime(upTo) > dateOfTime(known.upTo) ||
      (dateOfTime(upTo) === dateOfTime(known.upTo) && upTo > known.upTo) ||
      (upTo === known.upTo && isUndone && !known.isUndone);
    if (!isLater || !this.#isRecent(wipe) || !isValidName('network', network)) return false;
    if (this.#tableClock.judge(upTo) !== 'ok') return false;
    // The entries of the network's next tenant must be newer, even if the wiper's clock was ahead.
    this.#tableClock.witness(upTo);
    this.#wipes.delete(network);
    this.#wipes.set(network, wipe);
    if (this.#wipes.size > MAX_WIPES) this.#wipes.delete(this.#wipes.keys().next().value as string);
    if (isSaved) this.#saved.add(wipe);
    else {
      this.#hasUnsaved = true;
      this.onUnsaved?.();
    }
    return true;
  }

  /** Those that the tables file lacks. */
  unsaved(): Wipe[] {
    const unsaved = this.#hasUnsaved ? this.all().filter((it) => !this.#saved.has(it)) : [];
    this.#hasUnsaved = unsaved.length > 0;
    return unsaved;
  }

  saved(wipes: readonly Wipe[]): void {
    for (const wipe of wipes) this.#saved.add(wipe);
  }

  #isRecent({ upTo }: Wipe): boolean {
    return dateOfTime(upTo) > startOfClocks(this.#clock) - this.#keptMs;
  }
}
