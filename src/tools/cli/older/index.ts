import type { Answered, Survey, Task } from '../../survey/index.ts';
import { answeredOf, collect, field, groupBy } from '../../survey/index.ts';
import type { Cluster } from '../connect.ts';
import { askEntries } from '../holders.ts';

/*
 * What the commands find out or count in another way beside members of earlier releases.
 */

const readClaim = field.shape({ task: field.text, runs: field.listOf(field.number) });

/** Members of 0.2 report no tasks, but the table `cron` has the runs that each has claimed. */
export async function claimedTasks(cluster: Cluster, survey: Survey): Promise<Task[]> {
  const older = answeredOf(survey).filter(({ canAct }) => !canAct);
  const places = older.flatMap((member) =>
    member.status.networks.map(({ network }) => ({ member, network })),
  );
  const tasks: Task[] = [];
  for (const [network, [{ member }]] of groupBy(places, (place) => place.network)) {
    const lines = await collect(askEntries(cluster, member, { network, table: 'cron' }));
    for (const { owner, value } of lines) {
      const { task, runs } = readClaim(parsed(value));
      const [lastRunAt] = runs;
      if (lastRunAt === undefined) continue;
      const unknown = { outcome: null, tookMs: null, error: null, schedulers: null };
      tasks.push({ network, task, runner: field.text(owner), lastRunAt, ...unknown });
    }
  }
  return tasks;
}

/** How many members have confirmed a flush. */
interface Count {
  readonly holders: number;
  readonly members: number;
  readonly missing: readonly string[];
}

/** Recounts a flush of entries that expire. Members of 0.2 confirm those without holding them, and are left out. */
export function countForExpiring(
  count: Count,
  members: readonly Answered[],
): Count & { readonly tooOld?: readonly string[] } {
  const tooOld = members.flatMap(({ canAct, name }) => (canAct ? [] : name));
  if (tooOld.length === 0) return count;
  const missing = count.missing.filter((name) => !tooOld.includes(name));
  const confirmedOld = tooOld.length - (count.missing.length - missing.length);
  return {
    holders: Math.max(1, count.holders - confirmedOld),
    members: count.members - tooOld.length,
    missing,
    tooOld,
  };
}

function parsed(value: unknown): unknown {
  try {
    return JSON.parse(field.text(value));
  } catch {
    return null;
  }
}
