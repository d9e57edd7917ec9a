import { field } from '../survey/index.ts';
import type { Actor, Change } from './actors.ts';
import { spreadText } from './actors.ts';
import type { CommandContext } from './command.ts';
import { EXIT, Failure } from './failure.ts';
import { valueShown } from './holders.ts';
import { printResult } from './output.ts';

/** Makes one change, and prints the old and new value and how many members hold it. @returns the exit code */
export async function changeEntry(
  context: CommandContext,
  actor: Actor,
  change: Change,
): Promise<number> {
  const { table, key, value } = change;
  const [{ problem, done, old = null, expiresAt } = {}] = await actor.write([change], {
    wantsOld: true,
  });
  if (problem !== undefined) throw new Failure(EXIT.problem, field.text(problem));
  if (done === 'expired') {
    throw new Failure(
      EXIT.problem,
      `by the clock of ${actor.member.name}, the entry has expired already`,
    );
  }
  if (old === null && value === null) {
    const text = `there is no key ${JSON.stringify(key)} in the table ${JSON.stringify(table)}`;
    throw new Failure(EXIT.problem, text);
  }
  const spread = await actor.flush();
  const shown = (one: unknown): string => (one === null ? '(none)' : valueShown(one));
  await printResult(
    context,
    { network: actor.network, table, key, value, expiresAt, old, ...spread },
    [`old: ${shown(old)}`, `new: ${shown(value)}`, spreadText(spread, 'the change')],
  );
  return spread.holders >= spread.members ? EXIT.fine : EXIT.problem;
}
