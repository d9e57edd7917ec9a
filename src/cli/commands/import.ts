import { printable, utf8Length } from '../../runtime/index.ts';
import { field, groupBy } from '../../survey/index.ts';
import type { Spread } from '../actors.ts';
import type { Change } from '../change.ts';
import { Actor, beating, spreadText, surveyToAct } from '../actors.ts';
import type { Command, CommandContext } from '../command.ts';
import type { NumberedEntry } from '../export-format.ts';
import { readExport } from '../export-format.ts';
import { EXIT, Failure } from '../failure.ts';
import { contentOf, isJson, NOT_JSON } from '../json-tables.ts';
import { printResult, tellNotes } from '../output.ts';

/*
 * An import has two passes. In the first, the members check every line and change nothing, so a bad line
 * leaves the cluster as it was. The second writes what differs on any member, so it can be repeated if it breaks off.
 */

/** `networkdb import`: restores a backup into a running cluster. */
export const importTables: Command = {
  summary: 'restores lasting tables from a backup',
  words: 'FILE',
  wordCount: [1, 1],
  details: 'A FILE of - is standard input. If any line is bad, nothing is imported.',
  flags: {
    'dry-run': 'check the file and count the changes, but make none',
    prune: 'in the tables of the file, delete the keys that the file lacks',
    text: 'accept values that are not JSON, in tables of JSON',
  },
  run: async (context) => {
    const { options } = context;
    const isDryRun = options.flags['dry-run'] === true;
    const entries = await readFile(context);
    const cluster = await context.session();
    const survey = await surveyToAct(context.sight);
    const plans: Plan[] = [];
    let isSure = true;
    for (const [network, saved] of groupBy(entries, (entry) => entry.network)) {
      const actor = new Actor(cluster, survey, network);
      const misfit = await actor.findMisfit(saved);
      if (misfit !== null) throw badLine(misfit.change, misfit.problem);
      if (options.flags.text !== true) await checkJson(actor, saved);
      const { steps, doubts } = await stepsOf(actor, saved, options.flags.prune === true);
      tellNotes(context.terminal, doubts);
      isSure &&= doubts.length === 0;
      plans.push({ actor, batches: batchesOf(steps) });
    }
    const results: Result[] = [];
    for (const plan of plans) results.push(await carryOut(context, plan, true));
    for (const [at, plan] of isDryRun ? [] : plans.entries()) {
      try {
        results[at] = { ...(await carryOut(context, plan, false)), ...(await plan.actor.flush()) };
      } catch (error) {
        const text = `${(error as Error).message}\nthe import broke off; run it again to finish it`;
        throw new Failure(EXIT.noAnswer, text);
      }
    }
    const last = isDryRun ? ['dry run: nothing was changed'] : [];
    const lines = results.length === 0 ? ['the file holds no entries'] : results.map(resultText);
    await printResult(context, { isDryRun, networks: results }, [...lines, ...last]);
    const isHeld = results.every(({ holders = 0, members = 0 }) => holders >= members);
    return context.sight.exitCode(isHeld && isSure);
  },
};

type Step = Change & { readonly line?: number; readonly isDisputed?: boolean };

interface Plan {
  readonly actor: Actor;
  readonly batches: readonly (readonly Step[])[];
}

type Counts = Record<'created' | 'updated' | 'deleted' | 'unchanged' | 'expired', number>;
type Result = Readonly<Counts & { network: string } & Partial<Spread>>;

async function readFile({ options, terminal }: CommandContext): Promise<readonly NumberedEntry[]> {
  const [path = '-'] = options.words;
  if (path === '-' && options.keyFile === '-') {
    throw new Failure(EXIT.usage, 'only the key or the backup can come from standard input');
  }
  try {
    return readExport(
      await terminal.readInput({ ...(path === '-' ? {} : { path }), maxBytes: MAX_BYTES }),
    );
  } catch (error) {
    const source = path === '-' ? 'standard input' : path;
    throw new Failure(EXIT.usage, `${source}: ${(error as Error).message}; nothing was imported`);
  }
}

/** @throws Failure if a table of JSON would get a value that is none */
async function checkJson(actor: Actor, saved: readonly NumberedEntry[]): Promise<void> {
  for (const [table, entries] of groupBy(saved, (entry) => entry.table)) {
    const odd = entries.find(({ value }) => typeof value === 'string' && !isJson(value));
    if (odd === undefined || (await contentOf(actor, table)) !== 'json') continue;
    // The table may hold both, and the backup then has a value that is there already.
    let isHeld = false;
    for await (const { value } of actor.entries(table, { key: odd.key })) isHeld = !isJson(value);
    if (!isHeld) throw badLine(odd, `${NOT_JSON}: correct it, or add --text`);
  }
}

/**
 * The changes that give every member the file's entries. An entry is written although the acting member has it,
 * unless all members are known to have the same.
 *
 * @returns with them, why keys may be left that should be pruned
 */
async function stepsOf(
  actor: Actor,
  saved: readonly NumberedEntry[],
  prunes: boolean,
): Promise<{ steps: Step[]; doubts: string[] }> {
  const steps: Step[] = [];
  const unread: string[] = [];
  for (const [table, entries] of groupBy(saved, (entry) => entry.table)) {
    const { keys, doubts, isWhole } = await actor.merged(table);
    if (prunes && !isWhole)
      unread.push(...doubts.map((doubt) => `${table} may keep keys that the file lacks: ${doubt}`));
    const add = (step: Step): void => {
      const held = keys.get(step.key);
      const isDisputed = held?.isDisputed === true && held.live !== null;
      const isAgreed = actor.seesAll && isWhole && held?.isDisputed !== true;
      steps.push(isAgreed ? step : { ...beating(step, held), isDisputed });
    };
    entries.forEach(add);
    const kept = new Set(entries.map(({ key }) => key));
    for (const [key, { live }] of prunes ? keys : []) {
      if (live !== null && !kept.has(key)) add({ table, key, value: null });
    }
  }
  return { steps, doubts: unread };
}

function batchesOf(steps: readonly Step[]): Step[][] {
  const batches: Step[][] = [];
  let bytes = Infinity;
  for (const step of steps) {
    const size = utf8Length(JSON.stringify(step));
    if (size > MAX_LINE_BYTES) throw badLine(step, 'the value is too large');
    const isFull = bytes + size > BATCH_BYTES || batches.at(-1)?.length === BATCH_STEPS;
    if (isFull) batches.push([]);
    bytes = (isFull ? 0 : bytes) + size;
    batches.at(-1)?.push(step);
  }
  return batches;
}

async function carryOut(
  { options, terminal }: CommandContext,
  { actor, batches }: Plan,
  isDryRun: boolean,
): Promise<Result> {
  const counts: Counts = { created: 0, updated: 0, deleted: 0, unchanged: 0, expired: 0 };
  const total = batches.reduce((sum, { length }) => sum + length, 0);
  let done = 0;
  for (const [at, batch] of batches.entries()) {
    const lines = await actor.write(batch, { isDryRun, prunes: options.flags.prune === true });
    for (const [index, line] of lines.entries()) {
      if (line['bad'] !== undefined) {
        const problem = field.text(line['problem']);
        throw isDryRun ? badLine(batch[field.number(line['bad'])], problem) : new Error(problem);
      }
      counts[OUTCOMES.get(line['done']) ?? outcomeElsewhere(batch[index])] += 1;
    }
    done += batch.length;
    if ((at + 1) % PROGRESS_BATCHES > 0) continue;
    terminal.tell(
      printable(`${actor.network}: ${isDryRun ? 'checked' : 'wrote'} ${done} of ${total}`),
    );
  }
  return { network: actor.network, ...counts };
}

/** The outcome of a step that changes nothing on the acting member. */
function outcomeElsewhere(step: Step | undefined): keyof Counts {
  if (step?.isDisputed !== true) return 'unchanged';
  return step.value === null ? 'deleted' : 'updated';
}

function badLine(step: Step | undefined, problem: string): Failure {
  const where = step?.line === undefined ? '--prune' : `line ${step.line}`;
  return new Failure(EXIT.usage, `${where}: ${problem}; nothing was imported`);
}

function resultText({ network, holders, members, missing, tooOld, ...counts }: Result): string {
  const parts = Object.entries(counts)
    .filter(([outcome, count]) => outcome !== 'expired' || count > 0)
    .map(([outcome, count]) => `${count} ${outcome}`);
  const spread =
    holders === undefined
      ? ''
      : `; ${spreadText({ holders, members: members ?? 0, missing: missing ?? [], ...(tooOld && { tooOld }) }, 'them')}`;
  return `${network}: ${parts.join(', ')}${spread}`;
}

const OUTCOMES = new Map<unknown, keyof Counts>([
  ['create', 'created'],
  ['update', 'updated'],
  ['delete', 'deleted'],
  ['expired', 'expired'],
]);
const MAX_BYTES = 256 * 1024 * 1024;
/** Within what a member takes as the body of one query. */
const MAX_LINE_BYTES = 7 * 1024 * 1024;
const BATCH_BYTES = 512 * 1024;
const BATCH_STEPS = 2_000;
const PROGRESS_BATCHES = 10;
