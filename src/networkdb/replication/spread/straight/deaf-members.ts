import {
  asKeyspace,
  encodeStraightPacket,
  NO_BYTES,
  STRAIGHT_KIND,
} from '../../../../codec/index.ts';
import { sample } from '../../../../runtime/index.ts';
import type { Uses } from '../../../replica/context.ts';
import { runsRelease3 } from '../../../replica/peers/kinds.ts';
import type { Audience } from '../audience.ts';

/*
 * A member whose UDP is blocked gets no digest either, so it cannot ask for what it lacks. But its probes show it that
 * it is deaf. It then tells a few members by stream, and those send it over their links every write that they send or
 * receive in a packet. What it has missed until then, it fetches in a comparison (`repair/scheduler.ts`).
 */

type Context = Uses<
  'attachments' | 'clock' | 'localName' | 'membership' | 'networks' | 'nodes' | 'random'
>;

/** A deaf member asks for help this often, and gets it for that long. So about three members help it at a time. */
const ASK_MS = 5_000;
const HELP_MS = 15_000;

/** The most members that are asked at once, and that this node helps. The rest is left to `repair/`. */
const MAX_MEMBERS = 8;

const NOBODY: readonly string[] = [];

/** Both sides of that help. */
export class DeafMembers {
  readonly #state: Context;
  /** When each member last asked. */
  readonly #helped = new Map<string, number>();
  #askedAt = -Infinity;

  constructor(state: Context) {
    this.#state = state;
  }

  /**
   * Call this whenever a probe shows that no packet reaches this node. It asks one member of each network.
   *
   * @returns whether nobody has helped until now
   */
  askForHelp(): boolean {
    const { attachments, clock, localName, membership, networks, random } = this.#state;
    const sinceMs = clock.now() - this.#askedAt;
    if (sinceMs < ASK_MS) return false;
    this.#askedAt = clock.now();
    const helpers: string[] = [];
    for (const network of networks.names()) {
      if (helpers.length === MAX_MEMBERS) break;
      if (attachments.held(network) === undefined) continue;
      if (helpers.some((name) => attachments.isMember(network, name))) continue;
      const others = attachments
        .members(network)
        .filter((name) => name !== localName && runsRelease3(this.#state, name));
      helpers.push(...sample(random, others, 1));
    }
    const message = encodeStraightPacket({
      kind: STRAIGHT_KIND.deaf,
      from: localName,
      keyspace: asKeyspace(''),
      ids: [],
      deputies: 0,
      writes: NO_BYTES,
    });
    for (const name of helpers) membership.sendStream(name, message, () => undefined);
    return sinceMs > HELP_MS;
  }

  askedBy(member: string): void {
    this.#forgetOld();
    const hasRoom = this.#helped.size < MAX_MEMBERS || this.#helped.has(member);
    if (hasRoom && this.#state.nodes.isActive(member))
      this.#helped.set(member, this.#state.clock.now());
  }

  /** Whether this node helps anybody. */
  get hasAny(): boolean {
    return this.#helped.size > 0;
  }

  /** The members of an audience that this node helps. */
  among({ peers }: Audience): readonly string[] {
    if (!this.hasAny) return NOBODY;
    this.#forgetOld();
    return [...this.#helped.keys()].filter((name) => peers.includes(name));
  }

  #forgetOld(): void {
    const since = this.#state.clock.now() - HELP_MS;
    for (const [member, at] of this.#helped) if (at < since) this.#helped.delete(member);
  }
}
