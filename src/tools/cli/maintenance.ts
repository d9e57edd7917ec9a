import type { DrainLine, FlushLine } from '../../networkdb/index.ts';
import type { Answered, Status, Survey, SurveyedService } from '../survey/index.ts';
import {
  answeredOf,
  collect,
  field,
  isPresent,
  mapSome,
  named,
  queryNotes,
  readStatus,
  servicesOf,
} from '../survey/index.ts';
import { unansweredOf } from './actors.ts';
import type { CommandContext } from './command.ts';
import type { Cluster } from './connect.ts';
import { EXIT, Failure } from './failure.ts';

/*
 * The steps that `drain` and `resume` share. The news takes two roads: the registry's readers learn it from a table,
 * and those who share out calls, keys and tasks learn it from the member list. The commands wait for both.
 */

type Ask = 'drain' | 'resume';

/** The member's own instance of a service. */
export interface OwnInstance {
  readonly network: string;
  readonly service: string;
  /** `listed`, or the reason why it is left out. */
  readonly state: string;
  /** How many healthy instances the service has now, as that member sees it. */
  readonly listed: number;
  /** Whether its check fails. After a drain, it then gets no requests even from readers that fail open. */
  readonly isFailing: boolean;
  /** The readers of the service that now send requests to instances that are left out. */
  readonly failingOpen: readonly string[];
}

/** What a drain or a resume has done. */
export interface Switched {
  readonly name: string;
  /** False if the member was in that state already. */
  readonly hasChanged: boolean;
  readonly instances: readonly OwnInstance[];
  /** The members that have not confirmed the change. */
  readonly missing: readonly string[];
}

/** Drains or resumes the member that the command names, and waits until the others know. @throws Failure */
export async function switchMember(context: CommandContext, ask: Ask): Promise<Switched> {
  const [name = ''] = context.options.words;
  const cluster = await context.session();
  const survey = await context.clusterView.survey(
    "only the member's own group learns of the change",
  );
  const member = findMember(survey, name, ask);
  const hasChanged = await order(cluster, member, ask);
  const [unflushed, unaware] = await Promise.all([
    flushInstances(cluster, member),
    untilKnown(cluster, survey, name, ask === 'drain'),
  ]);
  if (ask === 'drain') await cluster.client.pause(GRACE_MS);
  const status = readStatus(await collect(cluster.client.ask(member.via, { ask: 'status' })));
  const missing = [...new Set([...unflushed, ...unaware, ...unansweredOf(survey)])].sort();
  // Only the readers know whether they fail open.
  const services =
    registered(status).length === 0 ? [] : servicesOf(await cluster.surveyor.survey());
  return { name, hasChanged, instances: ownInstances(status, services), missing };
}

/** The lines about one instance: a summary, and a warning if its service fails open. */
export function instanceLines(instance: OwnInstance, summary: string): string[] {
  const { network, service, failingOpen } = instance;
  const open = `    the service fails open on ${named(failingOpen)}: requests go to instances that fail their checks or do not answer`;
  return [`  ${network}/${service}: ${summary}`, ...(failingOpen.length > 0 ? [open] : [])];
}

function findMember(survey: Survey, name: string, ask: Ask): Answered {
  const member = survey.members.find((one) => one.name === name);
  if (member === undefined) {
    const names = named(survey.members.filter(isPresent).map((one) => one.name));
    throw new Failure(
      EXIT.problem,
      `there is no member ${JSON.stringify(name)}; the members are: ${names}`,
    );
  }
  if (member.status !== null) return { ...member, status: member.status };
  if (!isPresent(member))
    throw new Failure(EXIT.problem, `${name} has ${member.state === 'left' ? 'left' : 'failed'}`);
  if (!member.canAnswer)
    throw new Failure(
      EXIT.problem,
      `${name} cannot ${ask} on command: only members that run networkdb can`,
    );
  const [why = `${name} does not answer`] = queryNotes([member]);
  throw new Failure(EXIT.noAnswer, `${why}; nothing was changed`);
}

/** @returns whether the member's state has changed */
async function order({ client }: Cluster, { name, via }: Answered, ask: Ask): Promise<boolean> {
  const [{ outcome } = {}] = await collect<DrainLine>(client.ask(via, { ask, name }));
  if (outcome === 'stopping')
    throw new Failure(EXIT.problem, `${name} is stopping; nothing was changed`);
  if (outcome === 'drainsItself' && ask === 'resume') {
    const text = `the program of ${name} has called drain(), perhaps to stop, so only the program can resume it`;
    throw new Failure(EXIT.problem, text);
  }
  return outcome === 'changed';
}

/** @returns the members that have not confirmed the changes of the member's instances */
async function flushInstances({ client }: Cluster, { status, via }: Answered): Promise<string[]> {
  const used = new Set(registered(status).map(({ network }) => network));
  const networks = status.networks.filter(({ network }) => used.has(network));
  const answers = await mapSome(networks, FLUSH_WIDTH, ({ network }) =>
    collect<FlushLine>(client.ask(via, { ask: 'flush', network, durable: false })),
  );
  return answers.flat().flatMap(({ missing }) => field.listOf(field.text)(missing));
}

/** @returns the members whose lists have not shown the new state in time */
async function untilKnown(
  { client }: Cluster,
  survey: Survey,
  name: string,
  isDraining: boolean,
): Promise<string[]> {
  const endsAt = client.now() + SPREAD_MS;
  const running = answeredOf(survey).filter(({ status }) => !status.hasLeft);
  const unaware = await mapSome(running, WIDTH, async (other) => {
    do {
      const list = await client.members(other.via).catch(() => []);
      if (list.some((one) => one.name === name && one.isDraining === isDraining)) return [];
      await client.pause(POLL_MS);
    } while (client.now() < endsAt);
    return [other.name];
  });
  return unaware.flat();
}

function registered({ member, instances }: Status): Status['instances'] {
  return instances.filter(
    (one) => one.member === member && !['withdrawn', 'left'].includes(one.state),
  );
}

function ownInstances(status: Status, services: readonly SurveyedService[]): OwnInstance[] {
  return registered(status).map(({ network, service, state, health }) => {
    const isIt = (one: { network: string; service: string }): boolean =>
      one.network === network && one.service === service;
    return {
      network,
      service,
      state,
      listed: status.services.find(isIt)?.listed ?? 0,
      isFailing: health?.startsWith('check ') === true,
      failingOpen: services.find(isIt)?.failingOpen ?? [],
    };
  });
}

/** The time for requests that were already on their way, as in the registry's own withdrawal. */
const GRACE_MS = 1_000;
const SPREAD_MS = 10_000;
const POLL_MS = 250;
const WIDTH = 64;
/** A member answers only 16 queries at once. */
const FLUSH_WIDTH = 8;
