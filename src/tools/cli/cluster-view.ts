import type { Terminal } from '../../runtime/index.ts';
import { printable } from '../../runtime/index.ts';
import type { Survey } from '../survey/index.ts';
import { answeredOf, cutOffOf, isOutOfReach, isPresent, named } from '../survey/index.ts';
import type { Cluster } from './connect.ts';
import { EXIT } from './failure.ts';
import type { Holder } from './holders.ts';
import { findKeepers } from './keepers.ts';

/**
 * What a command sees of the cluster. Commands survey through it, so that none shows one side of a split without
 * saying so: in a note whenever that changes, and in the field `split` of its JSON. Nor does any take the tables
 * of joining members for those of the cluster.
 */
export class ClusterView {
  readonly #session: () => Promise<Cluster>;
  readonly #terminal: Terminal;
  #split: 'certain' | 'possible' | null = null;
  #told = '';
  #isDivided = false;
  #lacksTables = false;

  constructor(session: () => Promise<Cluster>, terminal: Terminal) {
    this.#session = session;
    this.#terminal = terminal;
  }

  /** Whether `status` would call the last survey SPLIT or CUT OFF. No change or backup counts as complete then. */
  get isDivided(): boolean {
    return this.#isDivided;
  }

  /** The exit code of a command that needs the whole cluster. @param isDone - whether it succeeded where it could see */
  exitCode(isDone: boolean): number {
    return isDone && !this.#isDivided && !this.#lacksTables ? EXIT.fine : EXIT.problem;
  }

  /**
   * Asks all members. If some do not answer because they have just left, it asks again.
   *
   * @param effect - what a split means for this command
   */
  async survey(effect = ''): Promise<Survey> {
    const { surveyor } = await this.#session();
    const survey = await surveyor.survey();
    const isOutdated =
      survey.members.some((one) => isPresent(one) && one.queryError !== null) &&
      (await surveyor.hasAnyLeft(survey));
    return this.#note(isOutdated ? await surveyor.survey() : survey, effect);
  }

  /** Notes each network whose answering members are all still joining. No change or backup counts as complete then. */
  checkReady(survey: Survey, networks: Iterable<string>): void {
    for (const network of new Set(networks)) {
      const copies = answeredOf(survey).flatMap(({ status }) =>
        status.networks.filter((one) => one.network === network),
      );
      if (copies.length === 0 || copies.some(({ standing }) => standing !== 'joining')) continue;
      this.#lacksTables = true;
      const text = `no member that answers is ready on the network ${JSON.stringify(network)}`;
      this.#terminal.tell(`note: ${printable(text)}, ${MAY_LACK}`);
    }
  }

  /**
   * Surveys the cluster for a command on one network. If that has no member, its keepers count as members. Notes if
   * its latest entries may be with a holder that is silent or down.
   */
  async surveyOf(network: string, effect = ''): Promise<Survey> {
    const { client } = await this.#session();
    const keeping = await findKeepers(client, await this.survey(effect), [network]);
    this.checkReady(keeping.survey, [network]);
    const silent = keeping.live.has(network) ? undefined : keeping.silent.get(network);
    const holder =
      silent === undefined ? "another host's tables file" : `the failed member ${silent}`;
    if (silent !== undefined || keeping.ofOldFiles.length > 0) {
      this.#lacksTables = true;
      const text = `${holder} may have newer entries of the network ${JSON.stringify(network)}`;
      this.#terminal.tell(`note: ${printable(text)}`);
    }
    return keeping.survey;
  }

  /** For a command that reads from one member: says if that member is joining, and looks for a split. */
  async readsFrom({ name, isJoining }: Holder): Promise<void> {
    if (isJoining === true)
      this.#terminal.tell(`note: ${printable(name)} is still joining, ${MAY_LACK}`);
    await this.lookForSplit(name);
  }

  /** Looks for a split at the cost of a few queries. @param member - the one that the command reads from */
  async lookForSplit(member: string): Promise<void> {
    const survey = await (await this.#session()).surveyor.glance();
    this.#note(survey, `this is what ${member} sees`);
  }

  /** Adds the field `split` to a result, if there may be one. */
  marked(result: object): object {
    return this.#split === null ? result : { ...result, split: this.#split };
  }

  #note(survey: Survey, effect: string): Survey {
    const silent = survey.members.filter(isOutOfReach).map(({ name }) => name);
    const isSplit = survey.groups.length > 1;
    this.#isDivided = isSplit || cutOffOf(survey).members.length > 0;
    this.#split = isSplit ? 'certain' : silent.length > 0 ? 'possible' : null;
    const notes = [
      isSplit && `the cluster is split in ${survey.groups.length} groups${effect && `: ${effect}`}`,
      silent.length > 0 &&
        `no answer from ${named(silent)}: if the cluster is split, this command sees one side only`,
    ].filter((note) => note !== false);
    if (notes.join() !== this.#told) {
      for (const note of notes.length > 0 ? notes : ['there is no sign of a split any more'])
        this.#terminal.tell(`note: ${printable(note)}`);
    }
    this.#told = notes.join();
    return survey;
  }
}

const MAY_LACK = 'so entries may be missing; networkdb status says why';
