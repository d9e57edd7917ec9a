import type { Answered, Status, Survey, Surveyed } from '../survey/index.ts';
import { answeredOf, isPresent } from '../survey/index.ts';
import type { Cluster } from './connect.ts';
import { findKeepers } from './keepers.ts';

/**
 * The members of one network, while a command runs. A member that leaves in an orderly way drops out, because it has
 * handed its entries over and serves no more reads. One that crashes or is cut off stays, so that the command reports it.
 */
export class Roster {
  readonly #cluster: Pick<Cluster, 'client' | 'surveyor'>;
  readonly #network: string;
  readonly #members = new Map<string, Answered>();
  /** The members that have failed a query without leaving. The cluster is not surveyed for them again. */
  readonly #faulty = new Set<string>();
  #survey: Survey;

  constructor(cluster: Pick<Cluster, 'client' | 'surveyor'>, survey: Survey, network: string) {
    this.#cluster = cluster;
    this.#network = network;
    this.#survey = survey;
    this.#addAnswered();
  }

  /** The latest survey. */
  get survey(): Survey {
    return this.#survey;
  }

  /** The members in all groups, each with its latest answer. */
  get members(): readonly Answered[] {
    return [...this.#members.values()];
  }

  /** The members that answered the latest survey, have the tables, and can write for a command. */
  get able(): readonly Answered[] {
    return this.#answered().filter((one) => this.copyOf(one)?.isSynced !== false);
  }

  /** Those of {@link able} that are ready. Only they can stand in for a member that has gone. */
  get ready(): readonly Answered[] {
    return this.able.filter((one) => this.copyOf(one)?.standing !== 'joining');
  }

  /** What a member reports of the network; undefined if it is not on it. */
  copyOf({ status }: Pick<Surveyed, 'status'>): Status['networks'][number] | undefined {
    return status?.networks.find(({ network }) => network === this.#network);
  }

  /** Surveys the cluster again. @throws GossipError if nobody answers */
  async update(): Promise<void> {
    const { client, surveyor } = this.#cluster;
    this.#survey = (await findKeepers(client, await surveyor.survey(), [this.#network])).survey;
    const staying = this.staying();
    for (const name of this.#members.keys()) if (!staying.has(name)) this.#members.delete(name);
    this.#addAnswered();
  }

  /** The names in the latest survey that are not known to have left. A survey forgets a leave, but not a failure. */
  staying(): ReadonlySet<string> {
    const hasLeft = (one: Surveyed): boolean =>
      one.status === null
        ? one.state === 'left'
        : one.status.hasLeft || this.copyOf(one) === undefined;
    return new Set(this.#survey.members.flatMap((one) => (hasLeft(one) ? [] : one.name)));
  }

  /**
   * Finds out why members have failed a query, and updates the roster. It never rejects.
   *
   * @returns whether one of them has left or restarted
   */
  async hasAnyGone(members: readonly Answered[]): Promise<boolean> {
    const open = members.filter(({ name }) => !this.#faulty.has(name));
    const hasGone = ({ name, status }: Answered): boolean =>
      (this.#members.get(name)?.status.uptimeMs ?? -1) < status.uptimeMs;
    const isUndecided = (one: Surveyed): boolean =>
      isPresent(one) && one.status === null && open.some(({ name }) => name === one.name);
    if (open.length === 0) return false;
    try {
      await this.update();
      if (this.#survey.members.some(isUndecided)) {
        await this.#cluster.client.pause(NEWS_MS);
        await this.update();
      }
    } catch {
      // Nobody can tell, so the caller reports the failed queries.
    }
    for (const one of open) if (!hasGone(one)) this.#faulty.add(one.name);
    return open.some(hasGone);
  }

  #answered(): Answered[] {
    return answeredOf(this.#survey).filter((one) => one.isRunning && this.copyOf(one));
  }

  #addAnswered(): void {
    for (const one of this.#answered()) this.#members.set(one.name, one);
  }
}

/** Time for gossip to tell every member of a leave. */
export const NEWS_MS = 1_000;
