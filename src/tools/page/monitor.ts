import type { GossipError } from '../../runtime/index.ts';
import type {
  Answered,
  CalledService,
  ClusterEvent,
  ListedTable,
  Survey,
  Surveyed,
  SurveyedNetwork,
  Surveyor,
  Tests,
} from '../survey/index.ts';
import { answeredOf, faultOf, findNetworks, listTables, pauseAfter } from '../survey/index.ts';
import { ratesOf, runTests, testable, Timeline } from '../survey/index.ts';
import { servicesOf, surveyCalls, withFormerCalls } from '../survey/index.ts';
import type { ViewSample } from './view.ts';

/*
 * Surveys a cluster while somebody looks at the page. Only requests start a survey, and all viewers share
 * it, so a closed page costs nothing and a hundred open ones cost as much as one.
 */

/** What the latest survey found. Times are on the client's clock. */
export interface Observation {
  readonly at: number;
  readonly survey: Survey;
  readonly tests: Tests;
  readonly services: readonly CalledService[];
  readonly networks: readonly SurveyedNetwork[];
  readonly tables: readonly ListedTable[];
  readonly events: readonly ClusterEvent[];
  readonly history: readonly (Omit<ViewSample, 'agoMs'> & { readonly at: number })[];
}

/** Keeps the latest observation of a cluster. */
export class Monitor {
  /** Why the latest survey failed; null if it did not. */
  error: string | null = null;
  /** Whether it failed because the members refuse the command's key. What the key has read is no longer shown then. */
  isKeyRefused = false;
  readonly #surveyor: Surveyor;
  readonly #timeline: Timeline;
  #latest: Observation | null = null;
  #tested = { at: -Infinity, shape: '' };
  #callsDueAt = -Infinity;
  #dueAt = -Infinity;
  #refreshing: Promise<void> | null = null;

  constructor(surveyor: Surveyor) {
    this.#surveyor = surveyor;
    this.#timeline = new Timeline(surveyor.client);
  }

  /** Starts a survey if one is due. @returns the latest observation, or null if there is no recent one */
  look(): Observation | null {
    const now = this.#surveyor.client.now();
    if (now >= this.#dueAt) this.#refreshing ??= this.#refresh();
    const latest = this.#latest;
    return latest !== null && now - latest.at < STALE_MS + pauseAfter(latest.survey)
      ? latest
      : null;
  }

  /** As {@link look}, but waits for the survey if there is no recent one, as after a while without viewers. */
  async recent(): Promise<Observation | null> {
    if (this.look() === null) await this.#refreshing;
    return this.look();
  }

  async #refresh(): Promise<void> {
    let pauseMs = RETRY_MS;
    try {
      this.#latest = await this.#observe();
      [this.error, this.isKeyRefused] = [null, false];
      pauseMs = pauseAfter(this.#latest.survey);
    } catch (error) {
      const { code, message } = error as GossipError;
      this.error = message;
      this.isKeyRefused = code === 'ERR_KEY_MISMATCH' && this.#surveyor.keySource !== null;
      if (this.isKeyRefused) this.#latest = null;
    }
    this.#dueAt = this.#surveyor.client.now() + pauseMs;
    this.#refreshing = null;
  }

  async #observe(): Promise<Observation> {
    const { client } = this.#surveyor;
    const startedAt = client.now();
    const found = await this.#surveyor.inquire();
    await this.#timeline.update(witnessesAmong(answeredOf(found)));
    const survey = this.#withLateFailures(found, startedAt);
    const sample = sampleOf(survey, this.#latest?.survey);
    const [tests, services, held] = await Promise.all([
      this.#test(survey),
      this.#services(survey),
      this.#held(survey),
    ]);
    const at = client.now();
    const history = [
      ...(this.#latest?.history ?? []),
      ...(sample === null ? [] : [{ at, ...sample }]),
    ];
    return {
      at,
      survey,
      tests,
      services,
      ...held,
      events: this.#timeline.events,
      history: history.filter((one) => at - one.at <= HISTORY_MS),
    };
  }

  /**
   * A survey reads the states first, and then waits seconds for a silent member, which often fails meanwhile. The
   * timeline is read last, so it knows better.
   */
  #withLateFailures(survey: Survey, startedAt: number): Survey {
    const ofMembers = this.#timeline.events.filter(({ subject }) => subject === null);
    const latest = new Map(ofMembers.map((event) => [event.text, event]));
    const members = survey.members.map((member): Surveyed => {
      const { name, state, isRunning, absence, indirect } = member;
      const event = latest.get(name);
      if (event?.kind !== 'fail' || isRunning || (indirect?.through ?? null) !== null)
        return member;
      if (state !== 'suspect' && !(state === 'alive' && event.at > startedAt)) return member;
      const failedAgoMs = Math.round(this.#surveyor.client.now() - event.at);
      return {
        ...member,
        state: 'dead',
        queryError: null,
        absence: absence ?? 'silent',
        failedAgoMs,
      };
    });
    return { ...survey, members };
  }

  /** Each network is read from one member, so that a large cluster costs no more than a small one. */
  async #held(survey: Survey): Promise<Pick<Observation, 'networks' | 'tables'>> {
    const { client } = this.#surveyor;
    const networks = await findNetworks(client, survey, this.#latest?.networks);
    const best = networks.flatMap((one) =>
      one.standing === 'joined' ? one.sources.slice(0, 1) : [],
    );
    const { tables } = await listTables(client, networks, [...new Set(best)], this.#latest?.tables);
    return { networks, tables };
  }

  /** The callers of a large cluster take long to report, so they are asked at most a fifth of the time. */
  async #services(survey: Survey): Promise<readonly CalledService[]> {
    const { client } = this.#surveyor;
    const services = servicesOf(survey);
    const startedAt = client.now();
    if (startedAt < this.#callsDueAt)
      return withFormerCalls(services, this.#latest?.services ?? []);
    const called = await surveyCalls(client, survey, services);
    this.#callsDueAt = startedAt + 5 * (client.now() - startedAt);
    return called;
  }

  /** Repeats the costly tests when the members have changed, soon after a fault, and else rarely. */
  async #test(survey: Survey): Promise<Tests> {
    const { client } = this.#surveyor;
    const former = this.#latest?.tests;
    const shape = JSON.stringify([survey.groups, testable(survey).length]);
    if (former !== undefined && shape === this.#tested.shape) {
      const hasFault =
        former.differences.length > 0 || former.pairs.some((pair) => faultOf(pair) !== null);
      if (client.now() - this.#tested.at < (hasFault ? RETEST_FAULT_MS : RETEST_MS)) return former;
    }
    const tests = await runTests(client, survey, MAX_PROBED);
    this.#tested = { at: client.now(), shape };
    return tests;
  }
}

function sampleOf(survey: Survey, before: Survey | undefined): Omit<ViewSample, 'agoMs'> | null {
  if (before === undefined) return null;
  const former = new Map(before.members.map(({ name, status }) => [name, status]));
  const sample = { bytesPerSecond: 0, packetsPerSecond: 0, lagMs: 0, loopMs: 0 };
  for (const { name, status } of answeredOf(survey)) {
    const rates = ratesOf(status, former.get(name) ?? null);
    sample.bytesPerSecond += Math.round(rates?.bytesOut ?? 0);
    sample.packetsPerSecond += Math.round(rates?.packetsOut ?? 0);
    sample.loopMs = Math.max(sample.loopMs, status.loopDelayMs);
    for (const { behindMs } of status.lags) sample.lagMs = Math.max(sample.lagMs, behindMs);
  }
  return sample;
}

/** All members see the same joins and failures, so a few are enough: those with warnings, and the oldest. */
function witnessesAmong(members: readonly Answered[]): readonly Answered[] {
  const warnedMs = ({ status }: Answered): number => status.warnings.at(-1)?.agoMs ?? Infinity;
  const warned = members
    .filter((one) => warnedMs(one) < Infinity)
    .sort((a, b) => warnedMs(a) - warnedMs(b));
  const oldest = members.toSorted((a, b) => b.status.uptimeMs - a.status.uptimeMs);
  return [...new Set([...warned.slice(0, MAX_ASKED), ...oldest.slice(0, MAX_ASKED)])];
}

/** The most members whose paths to each other are tested and drawn. */
export const MAX_PROBED = 12;
const MAX_ASKED = 16;
const RETRY_MS = 2_000;
const RETEST_MS = 30_000;
const RETEST_FAULT_MS = 8_000;
const STALE_MS = 60_000;
const HISTORY_MS = 600_000;
