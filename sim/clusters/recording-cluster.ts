import type { MemberlistOptions, RuntimeOptions } from '../../src/memberlist/index.ts';
import type { Memberlist } from '../../src/cluster/index.ts';
import type { MemoryRuntime } from '../../src/simulator/index.ts';
import type { MemberNode } from '../../testkit/memberlists.ts';
import { hostOf, MemberCluster } from '../../testkit/memberlists.ts';
import type { OnProgress } from '../framework/progress.ts';
import { ignoreProgress } from '../framework/progress.ts';

/**
 * A cluster of plain memberlists in virtual time, with a log of all membership events. The log identifies members by index
 * ("place") to stay small in long runs.
 */

/**
 * Timeout for forming a cluster. Under Go's rules, gossip about one of 200 joiners can miss a member. That member then
 * needs one or two push/pulls, which are two minutes apart at this size.
 */
const WHOLE_WITHIN_MS = 600_000;

/** The kind of a membership event. */
export type ClusterEventKind = 'join' | 'suspect' | 'fail' | 'leave';

/** A membership event at one member. */
export interface ClusterEvent {
  /** Virtual milliseconds. */
  readonly at: number;
  readonly kind: ClusterEventKind;
  /** Place of the member that emitted the event. */
  readonly observer: number;
  /** Place of the member that it is about. */
  readonly subject: number;
}

/** Options of a cluster. */
export interface RecordingClusterOptions {
  /** The random seed. */
  readonly seed: number;
  /** Options of every member. */
  readonly config?: MemberlistOptions;
  /** Overrides the ports of the member that starts in a new place. */
  readonly portsOf?: (runtime: MemoryRuntime, place: number) => RuntimeOptions;
}

/** A cluster that logs what its members report. */
export class RecordingCluster extends MemberCluster {
  /** The events of all members, in time order. */
  readonly events: ClusterEvent[] = [];
  readonly #options: RecordingClusterOptions;
  readonly #placeOf = new Map<string, number>();

  constructor(options: RecordingClusterOptions) {
    super({ seed: options.seed });
    this.#options = options;
  }

  /** Starts a member in the next place, or in that of one that is gone. */
  async start(place: number = this.nodes.length): Promise<MemberNode> {
    const nodeName = nameOfPlace(place);
    const host = hostOf('10.0', place + 1);
    this.#placeOf.set(nodeName, place);
    const node = await this.spawn({ nodeName, ...this.#options.config }, { host });
    this.nodes.pop();
    this.nodes[place] = node;
    this.#record(node.member, place);
    return node;
  }

  /** Starts `count` members, joins them through the first, and waits until all see each other. */
  async startJoined(count: number, onProgress: OnProgress = ignoreProgress): Promise<void> {
    while (this.nodes.length < count) await this.start();
    const [first, ...others] = this.nodes as [MemberNode, ...MemberNode[]];
    for (const [at, { member }] of others.entries()) {
      onProgress(at / count, `joined: ${at} of ${count}`);
      await this.settle(member.join([first.host]));
    }
    const isWhole = (): boolean => this.nodes.every(({ member }) => member.memberCount === count);
    if (!this.clock.runUntil(isWhole, WHOLE_WITHIN_MS))
      throw new Error(`a cluster of ${count} did not form within ${WHOLE_WITHIN_MS / 1_000} s`);
  }

  protected override portsOf(runtime: MemoryRuntime): RuntimeOptions {
    return this.#options.portsOf?.(runtime, this.nodes.length) ?? runtime;
  }

  #record(member: Memberlist, observer: number): void {
    for (const kind of ['join', 'suspect', 'fail', 'leave'] as const) {
      member.on(kind, ({ name }) => {
        const subject = this.#placeOf.get(name);
        if (subject === undefined || subject === observer) return;
        this.events.push({ at: this.clock.now(), kind, observer, subject });
      });
    }
  }
}

/** Name of the member in a place. */
export function nameOfPlace(place: number): string {
  return `n${place}`;
}
