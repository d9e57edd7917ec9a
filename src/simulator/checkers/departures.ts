import { CheckError } from './checker.ts';
import type {
  AttachmentFact,
  EntryFact,
  Fact,
  FarewellFact,
  MemberFact,
  NodeFact,
  OwnerFact,
  StartFact,
} from './facts.ts';
import { factText } from './facts.ts';

/*
 * Decides when an observer may drop a node and its entries, based on the node's own announcements:
 *
 *   off a network       it announced the leave with exactly that Lamport time
 *   out of the cluster  it announced the leave with that time or incarnation; or it failed and
 *                       another name has its address, or the operator has it forgotten; or it has been gone for a
 *                       day; or its room is needed
 *   a former process    it failed and another process took its name: drop entries, not attachments
 *
 * A delayed leave from an earlier process with the same name can also justify dropping an active
 * node. Each such leave counts once per observer.
 */

/** A node as an observer's tables see it. */
interface Seen {
  readonly state: NodeFact['state'];
  /** When it stopped being active, on the observer's clock; null while it is active. */
  readonly goneSinceMs: number | null;
}

/** One process's view of the others. */
interface View {
  readonly start: StartFact;
  /** For each network, whether this process last announced a join. */
  readonly own: Map<string, boolean>;
  readonly members: Map<string, MemberFact>;
  readonly nodes: Map<string, Seen>;
  /** By node and network. */
  readonly attachments: Map<string, AttachmentFact>;
  /** The time of the last leave applied for each node. */
  readonly farewells: Map<string, number>;
}

/** Tracks which nodes each observer considers present. */
export class Departures {
  readonly #views = new Map<string, View>();
  readonly #guests = new Set<string>();
  /** Where processes of a name have run. */
  readonly #endpoints = new Map<string, Set<string>>();
  /** How many processes of a name have run. */
  readonly #starts = new Map<string, number>();
  /** Attachments that processes have announced for themselves. */
  readonly #announced = new Set<string>();
  /** By name. */
  readonly #farewells = new Map<string, Set<number>>();

  /** @throws CheckError when a node is dropped or considered present without a valid reason */
  see(fact: Fact): void {
    if (fact.kind === 'start') this.#started(fact);
    else if (fact.kind === 'end') this.#views.delete(fact.life);
    else if (fact.kind === 'member') this.#views.get(fact.life)?.members.set(fact.node, fact);
    else if (fact.kind === 'memberForgotten') {
      this.#views.get(fact.life)?.members.delete(fact.node);
    } else if (fact.kind === 'farewell') this.#recordLeave(fact);
    else if (fact.kind === 'attachment') this.#attached(fact);
    else if (fact.kind === 'node') this.#nodeChanged(fact);
  }

  /** Marks a name as used by an unwatched process. */
  addGuest(guest: string): void {
    this.#guests.add(guest);
  }

  /** Whether all processes with this name are watched, so that all their announcements are known. */
  isWatched(name: string): boolean {
    return this.#endpoints.has(name) && !this.#guests.has(name);
  }

  /** Whether a process may forget all that an owner published on a network. */
  mayDrop({ life, network, owner, ownMs }: OwnerFact): boolean {
    const view = this.#views.get(life);
    if (view === undefined || view.own.get(network) === false) return true;
    if (owner === view.start.name) return false;
    if (!this.isWatched(owner)) return true;
    if (view.attachments.get(pairId(owner, network))?.state === 'left') return true;
    const isRestarted = (this.#starts.get(owner) ?? 0) > 1;
    if (isRestarted && view.nodes.get(owner)?.state === 'failed') return true;
    return isGone(view, owner, ownMs);
  }

  /** Whether a process may accept an owner's writes: in its view, both must be on the network. */
  mayTake(life: string, network: string, owner: string): boolean {
    const view = this.#views.get(life);
    if (view === undefined || owner === view.start.name || !this.isWatched(owner)) return true;
    const isOn = view.attachments.get(pairId(owner, network))?.state === 'joined';
    return isOn && view.own.get(network) === true;
  }

  /** Whether a process is on a network, and has heard neither that an owner is there nor that it has left. */
  isStranger({ life, network, owner }: EntryFact | OwnerFact): boolean {
    const view = this.#views.get(life);
    if (view?.own.get(network) !== true || view.nodes.get(owner)?.state === 'left') return false;
    return !view.attachments.has(pairId(owner, network));
  }

  #started(fact: StartFact): void {
    const { life, name, endpoint } = fact;
    const empty = { members: new Map(), nodes: new Map(), attachments: new Map() };
    this.#views.set(life, { start: fact, own: new Map(), farewells: new Map(), ...empty });
    this.#starts.set(name, (this.#starts.get(name) ?? 0) + 1);
    this.#endpoints.getOrInsertComputed(name, () => new Set()).add(endpoint);
  }

  #recordLeave({ node, time }: FarewellFact): void {
    this.#farewells.getOrInsertComputed(node, () => new Set()).add(time);
  }

  #attached(fact: AttachmentFact): void {
    const { life, node, network, state, time, isOwn } = fact;
    const view = this.#views.get(life);
    if (isOwn) {
      this.#announced.add(announcedId(fact));
      view?.own.set(network, state === 'joined');
      return;
    }
    if (view === undefined) return;
    const id = pairId(node, network);
    const held = view.attachments.get(id);
    if (state === 'forgotten') view.attachments.delete(id);
    else view.attachments.set(id, fact);
    if (!this.isWatched(node)) return;
    if (state === 'forgotten') {
      if (held?.state !== 'joined' || isGone(view, node, fact.ownMs)) return;
      fail(fact, 'a present node is never removed from a network');
    }
    if (!this.#announced.has(announcedId(fact))) {
      fail(fact, `${node} has not announced that it has ${state} ${network} at time ${time}`);
    }
    // Go's relay drops the mark of a keeper, which the original restores.
    const isRestored = held?.time === time && held.isKeeper !== true && fact.isKeeper === true;
    if (held !== undefined && held.time >= time && !isRestored) {
      fail(fact, `attachment times only rise, and the last was ${held.time}`);
    }
  }

  #nodeChanged(fact: NodeFact): void {
    const { life, node, state, ownMs } = fact;
    const view = this.#views.get(life);
    if (view === undefined) return;
    const before = view.nodes.get(node);
    if (node !== view.start.name && this.isWatched(node)) {
      const isDismissed = fact.isDismissed === true && before?.state === 'failed';
      if (state === 'left' && !isDismissed) this.#checkLeft(view, fact);
      if (state === 'forgotten' && !isLongGone(view, before, ownMs)) {
        fail(fact, 'a node is remembered for a day');
      }
    }
    if (state === 'forgotten') {
      view.nodes.delete(node);
      view.farewells.delete(node);
      return;
    }
    const goneSinceMs = state === 'active' ? null : (before?.goneSinceMs ?? ownMs);
    view.nodes.set(node, { state, goneSinceMs });
  }

  #checkLeft(view: View, fact: NodeFact): void {
    const { node, time, endpoint } = fact;
    if (view.members.get(node)?.state === 'left') return;
    const isSaid = this.#farewells.get(node)?.has(time) === true;
    if (isSaid && time > (view.farewells.get(node) ?? -1)) {
      view.farewells.set(node, time);
      return;
    }
    const mayEvict = !isThere(view.members.get(node));
    // The observer has its own address for as long as it runs, even after it has announced its leave.
    if (mayEvict && view.start.endpoint === endpoint) return;
    for (const [name, member] of view.members) {
      if (!mayEvict || name === node || member.endpoint !== endpoint || !isThere(member)) continue;
      if (!this.isWatched(name) || this.#endpoints.get(name)?.has(endpoint) === true) return;
    }
    fail(fact, `${node} has neither announced a new leave, nor failed and lost its address`);
  }
}

/** Milliseconds after which a node that is gone is forgotten. */
const NODE_MS = 86_400_000;

function isThere(member: MemberFact | undefined): boolean {
  return member?.state === 'alive' || member?.state === 'suspect';
}

/** Whether the node has left the cluster or has been gone long enough to be forgotten. */
function isGone(view: View, node: string, ownMs: number): boolean {
  const seen = view.nodes.get(node);
  return seen?.state === 'left' || isLongGone(view, seen, ownMs);
}

/**
 * Whether a node has been gone for a day on the observer's clock. At the observer's limit of nodes, it is enough
 * that the node has left, or that its entries have expired. Allows two ticks of slack: one may fire just after
 * counting starts, and one right after a stall.
 */
function isLongGone({ nodes, start }: View, seen: Seen | undefined, ownMs: number): boolean {
  if (seen === undefined || seen.goneSinceMs === null) return false;
  const isFull = nodes.size >= (start.maxNodes ?? Infinity);
  if (isFull && seen.state === 'left') return true;
  const keptMs = isFull ? Math.min(start.keepsMs, NODE_MS) : NODE_MS;
  return ownMs - seen.goneSinceMs >= keptMs - 2 * start.tickMs;
}

function fail(fact: Fact, expected: string): never {
  throw new CheckError({ checker: 'tables', expected, found: factText(fact).trim() });
}

function pairId(node: string, network: string): string {
  return JSON.stringify([node, network]);
}

function announcedId({ node, network, state, time }: AttachmentFact): string {
  return JSON.stringify([node, network, state, time]);
}
