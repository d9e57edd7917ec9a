import type { Answered, Survey } from '../survey/index.ts';
import { answeredOf, field, groupBy, pauseAfter, queryNotes } from '../survey/index.ts';
import type { CommandContext } from './command.ts';
import type { Cluster } from './connect.ts';
import { EXIT, Failure } from './failure.ts';
import type { Holder } from './holders.ts';
import { holdersOf } from './holders.ts';
import { tellNotes } from './output.ts';
import type { OnChange } from './read-changes.ts';
import { readChanges } from './read-changes.ts';
import { isExpected, retryThroughRestart } from './retry.ts';

/*
 * Implements `networkdb watch` without a name. A member reports only the networks that it is on, and a few queries at a
 * time. So the command reads one stream from each of a few members that together are on all networks, and surveys the
 * cluster repeatedly to find new networks.
 *
 * Each network is printed from one stream, its source. A stream begins with the current entries, so it can become a
 * source only for a network of which it has not skipped a line. When a network loses its source, a line says that its
 * entries are void, and the next source prints them again.
 */

/** The entries and changes of all networks of one member. */
interface Stream {
  readonly member: Pick<Holder, 'name' | 'via'>;
  readonly over: AbortController;
  /** The networks of which a line was not printed, because they had another source. */
  readonly skipped: Set<string>;
}

interface Source {
  readonly stream: Stream;
  hasPrinted: boolean;
}

/** A watch of all networks of a cluster. */
export class ClusterWatch {
  readonly #context: CommandContext;
  readonly #cluster: Cluster;
  readonly #print: OnChange;
  readonly #streams = new Set<Stream>();
  /** By network. */
  readonly #sources = new Map<string, Source>();
  /** Set while there is no stream: the member whose stream ended last. */
  #lastMember: string | null = null;
  #notes: readonly string[] = [];
  #fail: (error: unknown) => void = () => undefined;

  constructor(context: CommandContext, cluster: Cluster, print: OnChange) {
    this.#context = context;
    this.#cluster = cluster;
    this.#print = print;
  }

  /** Prints until the command is interrupted. @throws Failure if no member answers any more */
  run(): Promise<never> {
    return new Promise<never>((_, reject) => {
      this.#fail = reject;
      // A survey may have to wait for a silent member, so the first stream does not wait for it.
      this.#open(holdersOf(this.#cluster)[0] as Holder);
      this.#keepCovering().catch(reject);
    }).finally(() => {
      for (const stream of this.#streams) this.#close(stream);
    });
  }

  async #keepCovering(): Promise<never> {
    for (;;) {
      const earlier = new Map(this.#sources);
      const survey = await this.#survey();
      const members = answeredOf(survey);
      this.#dropLeftNetworks(earlier, members);
      this.#cover(members);
      await this.#cluster.client.pause(pauseAfter(survey));
    }
  }

  /** Tries for a while, since a deploy may be under way. A stream that works outlasts any failure to survey. */
  async #survey(): Promise<Survey> {
    const { clusterView, terminal } = this.#context;
    const attempt = async (): Promise<Survey> => {
      const survey = await clusterView.survey('each network is shown as one member sees it');
      const notes = queryNotes(survey.members);
      tellNotes(
        terminal,
        notes.filter((note) => !this.#notes.includes(note)),
      );
      this.#notes = notes;
      if (answeredOf(survey).length > 0) return survey;
      throw new Failure(EXIT.noAnswer, 'no member answers queries');
    };
    for (;;) {
      try {
        return await retryThroughRestart(this.#cluster.client, attempt);
      } catch (error) {
        if (!isExpected(error)) throw error;
        if (this.#lastMember !== null) throw noSuccessor(this.#lastMember);
      }
    }
  }

  /**
   * A member reports a leave only if it had entries there, so the survey is checked too.
   *
   * @param earlier - the sources from before the survey, which knows nothing about later ones
   */
  #dropLeftNetworks(earlier: ReadonlyMap<string, Source>, members: readonly Answered[]): void {
    const networksOf = new Map(
      members.map(({ name, status }) => [name, new Set(status.networks.map((on) => on.network))]),
    );
    for (const [network, source] of earlier) {
      if (this.#sources.get(network) !== source) continue;
      if (networksOf.get(source.stream.member.name)?.has(network) !== false) continue;
      if (source.hasPrinted) source.stream.skipped.add(network);
      this.#release(network);
    }
  }

  /** Finds a source for each network that has none, and closes the streams that are no longer needed. */
  #cover(members: readonly Answered[]): void {
    const candidates = candidatesOf(members);
    // A map is iterated in order, including what is added meanwhile.
    const due = new Map(candidates);
    for (const [network, able] of due) {
      due.delete(network);
      if (this.#sources.has(network)) continue;
      let stream = [...this.#streams].find(
        ({ member, skipped }) =>
          !skipped.has(network) && able.some(({ name }) => name === member.name),
      );
      if (stream === undefined) {
        const member = able.reduce((a, b) =>
          this.#streamsOf(b).length < this.#streamsOf(a).length ? b : a,
        );
        for (const other of this.#makeRoomAt(member))
          due.set(other, candidates.get(other) ?? [member]);
        stream = this.#open(member);
      }
      this.#sources.set(network, { stream, hasPrinted: false });
    }
    if (this.#streams.size === 0) this.#open(members[0] as Answered);
    const used = new Set([...this.#sources.values()].map(({ stream }) => stream));
    for (const stream of this.#streams)
      if (!used.has(stream) && this.#streams.size > 1) this.#close(stream);
  }

  /** Closes a member's least used stream if it has too many. @returns the networks that have lost their source */
  #makeRoomAt(member: Answered): readonly string[] {
    const streams = this.#streamsOf(member);
    if (streams.length < MAX_STREAMS_PER_MEMBER) return [];
    const least = streams.reduce((a, b) =>
      this.#networksOf(b).length < this.#networksOf(a).length ? b : a,
    );
    const networks = this.#networksOf(least);
    this.#close(least);
    for (const network of networks) this.#release(network);
    return networks;
  }

  #open(member: Stream['member']): Stream {
    const stream = { member, over: new AbortController(), skipped: new Set<string>() };
    this.#streams.add(stream);
    if (this.#lastMember !== null) this.#announce({ change: 'resync' });
    this.#lastMember = null;
    const onChange: OnChange = (line) => this.#take(stream, line);
    const reading = { about: { tellsLeaves: true }, over: stream.over, onChange };
    readChanges(this.#cluster, member, reading).then(() => this.#ended(stream), this.#fail);
    return stream;
  }

  async #take(stream: Stream, line: Parameters<OnChange>[0]): Promise<void> {
    if (!this.#streams.has(stream)) return;
    if (line.change === 'resync') {
      this.#restarted(stream);
      return;
    }
    const network = field.text(line.network);
    if (line.change === 'left') {
      stream.skipped.delete(network);
      if (this.#sources.get(network)?.stream === stream) this.#release(network);
      return;
    }
    if (!this.#sources.has(network) && !stream.skipped.has(network))
      this.#sources.set(network, { stream, hasPrinted: false });
    const source = this.#sources.get(network);
    if (source?.stream !== stream) return void stream.skipped.add(network);
    source.hasPrinted = true;
    await this.#print(line);
  }

  /** The command has read too slowly, and the member sends all its entries again. */
  #restarted(stream: Stream): void {
    stream.skipped.clear();
    this.#releaseAll(stream);
    if (this.#streams.size === 1) this.#announce({ change: 'resync' });
  }

  #ended(stream: Stream): void {
    if (!this.#streams.has(stream)) return;
    const { name } = stream.member;
    tellNotes(this.#context.terminal, [
      `the watch at ${name} has ended; looking for another member`,
    ]);
    this.#releaseAll(stream);
    this.#close(stream);
    if (this.#streams.size === 0) this.#lastMember = name;
  }

  /** Releases the networks of a stream. If it is the only one, the caller says in a single line that all are void. */
  #releaseAll(stream: Stream): void {
    if (this.#streams.size === 1) this.#sources.clear();
    else for (const network of this.#networksOf(stream)) this.#release(network);
  }

  #release(network: string): void {
    if (this.#sources.get(network)?.hasPrinted === true)
      this.#announce({ change: 'resyncNetwork', network });
    this.#sources.delete(network);
  }

  #announce(line: Parameters<OnChange>[0]): void {
    this.#print(line).catch(this.#fail);
  }

  #close(stream: Stream): void {
    this.#streams.delete(stream);
    stream.over.abort();
  }

  #streamsOf({ name }: Answered): readonly Stream[] {
    return [...this.#streams].filter(({ member }) => member.name === name);
  }

  #networksOf(stream: Stream): readonly string[] {
    return [...this.#sources].flatMap(([network, source]) =>
      source.stream === stream ? network : [],
    );
  }
}

/** The failure of a watch that cannot go on. */
export function noSuccessor(former: string): Failure {
  return new Failure(EXIT.noAnswer, `${former} has ended the watch, and no other member takes it`);
}

/** By network: the members that are ready on it, or else those that are joining it. Those on most networks come first. */
function candidatesOf(members: readonly Answered[]): ReadonlyMap<string, readonly Answered[]> {
  const copies = members
    .toSorted((a, b) => b.status.networks.length - a.status.networks.length)
    .flatMap((member) => member.status.networks.map((on) => ({ member, ...on })));
  return new Map(
    [...groupBy(copies, ({ network }) => network)].map(([network, all]) => {
      const ready = all.filter(({ standing }) => standing !== 'joining');
      return [network, (ready.length > 0 ? ready : all).map(({ member }) => member)];
    }),
  );
}

/** A member answers 16 queries at once, and other operators need their share. */
const MAX_STREAMS_PER_MEMBER = 3;
