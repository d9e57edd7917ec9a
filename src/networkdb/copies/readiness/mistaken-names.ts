import type { Timer } from '../../../runtime/index.ts';
import type { Uses } from '../../replica/context.ts';

/*
 * `NETWORKDB_EXISTING_NETWORKS=all`, or a variable that nothing has expanded, names a network that nobody joins, and so
 * protects nothing. Such a value is still a valid name. So it is not refused, and it raises a warning only once the
 * program has had time to join a network of that name.
 */

type Context = Uses<'attachments' | 'life' | 'options' | 'warn'>;

/** A program that joins several networks, one after the other, has begun its next join by then. */
const GRACE_MS = 2_000;

const WORD_FOR_ALL = /^(?:all|any|every|yes|y|on|true|enabled?|1)$/i;
const PLACEHOLDER = /\$|%\w+%|\{\{|^<.*>$/;
const QUOTES = /[`\p{Pi}\p{Pf}]/u;

/** The names in `existingNetworks` of which this node knows no member, itself included. */
export function unjoinedNames({ attachments, options }: Uses<'attachments' | 'options'>): string[] {
  return options.existingNetworks.filter(
    (name) =>
      name !== '*' && attachments.own(name) === undefined && !attachments.knowsNetwork(name),
  );
}

/** Warns once of the names in `existingNetworks` that look like mistakes. */
export class MistakenNames {
  readonly #state: Context;
  #timer: Timer | null = null;
  #isDone: boolean;

  constructor(state: Context) {
    const names = state.options.existingNetworks;
    this.#state = state;
    this.#isDone = names.every((name) => mistakeIn(name, names) === null);
  }

  /** Call when this node has become ready on a network. Until then, the list has done no harm. */
  becameReady(): void {
    if (!this.#isDone) this.#timer ??= this.#state.life.after(GRACE_MS, () => this.warnIfDue());
  }

  /** Call before the node closes, too, because a short job may end within the grace period. */
  warnIfDue(): void {
    if (this.#isDone || this.#timer === null) return;
    this.#isDone = true;
    this.#timer.cancel();
    const { options, warn } = this.#state;
    for (const name of unjoinedNames(this.#state)) {
      const mistake = mistakeIn(name, options.existingNetworks);
      if (mistake !== null) warn.existingNetworkMistaken(name, mistake);
    }
  }
}

function mistakeIn(name: string, list: readonly string[]): string | null {
  if (PLACEHOLDER.test(name)) return 'it looks like a variable that was not expanded';
  if (QUOTES.test(name)) return 'its quotes count as part of the name';
  // In a longer list, such as 1,2,3, it is a name like the others.
  const isSwitch = list.length === 1 && WORD_FOR_ALL.test(name);
  return isSwitch ? 'it counts as the name of a network' : null;
}
