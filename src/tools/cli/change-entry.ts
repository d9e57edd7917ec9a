import { field } from '../survey/index.ts';
import type { Actor } from './actors.ts';
import type { Change } from './change.ts';
import { beating } from './actors.ts';
import type { CommandContext } from './command.ts';
import { liveOf } from './copies.ts';
import { EXIT, Failure } from './failure.ts';
import { valueShown } from './holders.ts';
import { printResult, tellNotes } from './output.ts';
import { isRegistryTable, REGISTRY_ADVICE, registryText } from './registry-tables.ts';
import { spreadText } from './spread.ts';
import { overtakenNotes, remainderOf } from './takeover.ts';

/**
 * Makes one change, and prints the old and new value and how many members hold it.
 * A change supersedes the version of every member that answers, even one that has not spread yet.
 *
 * @returns the exit code
 */
export async function changeEntry(
  context: CommandContext,
  actor: Actor,
  change: Change,
): Promise<number> {
  const { table, key, value } = change;
  const { keys, doubts } = await actor.merged(context.terminal, table, { key });
  tellNotes(context.terminal, doubts);
  const [held] = [...keys];
  const old = liveOf(held)?.value ?? null;
  // A lasting entry there was written by an earlier release's `set`, and deleting it is the cure.
  if (isRegistryTable(table) && old === null)
    throw new Failure(EXIT.problem, `${registryText(table)}\n${REGISTRY_ADVICE}`);
  // The member still gets a delete of a key that nobody holds, since it knows if the table is of the wrong kind.
  const due = value === null && old === null ? change : beating(change, held);
  let [isOvertaken, isAbsent] = [false, false];
  const { made: expiresAt, spread } = await actor.commit(async (write, isRepeat) => {
    let rest = due;
    if (isRepeat) {
      const again = await actor.merged(context.terminal, table, { key });
      const [now] = [...again.keys];
      const seesAll = actor.seesAll && again.isWhole;
      const remainder = remainderOf({ ...due, seen: held?.newest.time }, now, seesAll);
      isOvertaken = remainder === 'overtaken';
      if (remainder === 'overtaken') return change.expiresAt;
      if (remainder === 'held') return now?.newest.expiresAt;
      // A delete of a key that nobody holds is still refused.
      rest = now === undefined ? due : remainder;
    }
    const [{ problem, done, expiresAt: deadline } = {}] = await write([rest], {
      wantsExpiry: true,
    });
    if (problem !== undefined) throw new Failure(EXIT.problem, field.text(problem));
    if (done === 'expired') {
      throw new Failure(
        EXIT.problem,
        `by the clock of ${actor.member.name}, the entry has expired already`,
      );
    }
    isAbsent = old === null && done === 'same' && value === null;
    return deadline;
  });
  // An earlier delete may not have been saved, so this is true only after the commit.
  if (isAbsent) {
    const text = `there is no key ${JSON.stringify(key)} in the table ${JSON.stringify(table)}`;
    throw new Failure(EXIT.problem, text);
  }
  const shown = (one: unknown): string => (one === null ? '(none)' : valueShown(one));
  await printResult(
    context,
    { network: actor.network, table, key, value, expiresAt, old, ...spread },
    [`old: ${shown(old)}`, `new: ${shown(value)}`, spreadText(spread, 'the change')],
  );
  tellNotes(context.terminal, overtakenNotes(Number(isOvertaken)));
  return context.clusterView.exitCode(spread.holders >= spread.members);
}
