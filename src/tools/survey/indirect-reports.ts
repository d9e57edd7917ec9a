import type { MemberQueries } from '../../cluster/index.ts';
import { collect, MAX_NAMED } from './asking.ts';
import { isUnasked } from './verdict/reach.ts';
import type { Status } from './status.ts';
import { readStatus } from './status.ts';
import type { Answered, IndirectReport, Survey, Surveyed } from './surveyed.ts';
import { answeredOf, isOutOfReach, isPresent } from './surveyed.ts';

/** Learns about members that do not answer this machine: through other members, or from earlier surveys. */
export class IndirectReports {
  readonly #client: MemberQueries;
  /** The latest status of each member of the latest survey. */
  #latest = new Map<string, { readonly status: Status; readonly at: number }>();

  constructor(client: MemberQueries) {
    this.#client = client;
  }

  /** Returns the survey with an indirect report for each member that did not answer, where one can be had. */
  async complete(survey: Survey): Promise<Survey> {
    const able = answeredOf(survey);
    const wanted = survey.members.filter((one) => isUnreached(one) && one.canAnswer);
    const relayed = new Map(
      await Promise.all(
        wanted
          .slice(0, MAX_NAMED)
          .map(async ({ name }) => [name, await this.#relay(name, able)] as const),
      ),
    );
    const now = this.#client.now();
    const former = this.#latest;
    this.#latest = new Map();
    const members = survey.members.map((member): Surveyed => {
      const { name } = member;
      const indirect = relayed.get(name) ?? null;
      const status = member.status ?? indirect?.status;
      if (status !== undefined) {
        this.#latest.set(name, { status, at: now });
        return { ...member, indirect };
      }
      const last = former.get(name);
      if (last === undefined || !(isPresent(member) || isOutOfReach(member))) return member;
      this.#latest.set(name, last);
      return { ...member, indirect: { status: last.status, through: null, ageMs: now - last.at } };
    });
    return { ...survey, members };
  }

  /** Asks a few members to relay a query. They are spread over the list, because similar names tend to share a zone. */
  async #relay(name: string, able: readonly Answered[]): Promise<IndirectReport | null> {
    const step = Math.ceil(able.length / RELAYS);
    const relays = able.filter((_, at) => (able.length - 1 - at) % step === 0);
    const asked = relays.map(async (relay): Promise<IndirectReport> => {
      const answer = this.#client.ask(relay.via, { ask: 'relay', name }, RELAY_MS);
      const status = readStatus(await collect(answer));
      if (status.member !== name) throw new Error('another member has answered');
      return { status, through: relay.name, ageMs: 0 };
    });
    return Promise.any(asked).catch(() => null);
  }
}

function isUnreached(member: Surveyed): boolean {
  return isPresent(member) && member.queryError !== null && !isUnasked(member);
}

const RELAYS = 3;
const RELAY_MS = 2_000;
