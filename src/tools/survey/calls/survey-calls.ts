import type { MemberQueries } from '../../../cluster/index.ts';
import type { AnswerLine } from '../../../memberlist/index.ts';
import { collect, groupBy, mapSome, named } from '../asking.ts';
import { text } from '../fields.ts';
import type { SurveyedService } from '../services.ts';
import type { Survey } from '../surveyed.ts';
import { answeredOf } from '../surveyed.ts';
import { readCallerReport } from './answer.ts';
import { ServiceCalls } from './service-calls.ts';

/** A service, with what its callers have reported. */
export interface CalledService extends SurveyedService {
  readonly calls: ServiceCalls;
  /** The members that read its list, and have not answered the query. */
  readonly silentCallers: readonly string[];
}

const WIDTH = 32;
const ANSWER_MS = 5_000;
/** Once failed queries have taken this long in all, no further member is asked. So they delay a verdict by about 10 s at most. */
const MAX_LOST_MS = WIDTH * ANSWER_MS;
/** The page runs inside a member, so its event loop gets a turn before an answer of more lines is added up. */
const LINES_PER_TURN = 200;

/** Asks the members that read these services about their calls. It never rejects. */
export async function surveyCalls(
  client: MemberQueries,
  survey: Survey,
  services: readonly SurveyedService[],
): Promise<CalledService[]> {
  const byKey = new Map(services.map((one) => [keyOf(one), { ...one, ...noCalls() }]));
  const members = new Set(survey.members.map(({ name }) => name));
  const query = { ask: 'calls', service: services.length === 1 ? services[0]?.service : undefined };
  let lostMs = 0;
  let turn = Promise.resolve();
  await mapSome(answeredOf(survey), WIDTH, async ({ name, status, via }) => {
    const keys = new Set(status.services.filter(({ isRead }) => isRead).map(keyOf));
    const read = [...keys].flatMap((key) => byKey.get(key) ?? []);
    if (read.length === 0 && status.omittedReports === 0) return;
    let lines: readonly AnswerLine[];
    const askedAt = client.now();
    try {
      if (lostMs >= MAX_LOST_MS) throw new Error('no time is left');
      lines = await collect(client.ask(via, query, ANSWER_MS));
      if (lines.length > LINES_PER_TURN) await (turn = turn.then(() => client.pause(1)));
    } catch {
      lostMs += client.now() - askedAt;
      for (const one of read) one.silentCallers.push(name);
      return;
    }
    for (const [key, ofService] of groupBy(lines, keyOf))
      byKey.get(key)?.calls.add(name, readCallerReport(ofService, members));
  });
  for (const { silentCallers } of byKey.values()) silentCallers.sort();
  return [...byKey.values()];
}

/** Gives services the calls of an earlier survey. A new service has none. */
export function withFormerCalls(
  services: readonly SurveyedService[],
  former: readonly CalledService[],
): CalledService[] {
  const byKey = new Map(former.map((one) => [keyOf(one), one]));
  return services.map((one) => ({ ...(byKey.get(keyOf(one)) ?? noCalls()), ...one }));
}

function noCalls(): { calls: ServiceCalls; silentCallers: string[] } {
  return { calls: new ServiceCalls(), silentCallers: [] };
}

/** Names the members whose calls are missing because they have not answered. */
export function silentCallerNotes(services: readonly CalledService[]): string[] {
  const members = new Set(services.flatMap(({ silentCallers }) => silentCallers));
  if (members.size === 0) return [];
  const names = named([...members].sort());
  return [`some callers (${names}) did not report their calls, so the figures leave them out`];
}

function keyOf(about: { readonly network?: unknown; readonly service?: unknown }): string {
  return JSON.stringify([text(about.network), text(about.service)]);
}
