import { NO_BYTES, WRITES_KIND } from '../../../codec/index.ts';
import type { PerNetwork } from '../../network-states.ts';
import { isDraining } from '../../ownership/candidates.ts';
import type { Uses } from '../../replica/context.ts';
import type { OwnAttachment } from '../../replica/peers/attachments.ts';
import { isCurrent } from '../../replica/peers/kinds.ts';
import { apart } from '../../replica/peers/machines.ts';
import { isSuspectedHere } from '../../replica/peers/membership.ts';
import { otherHolders } from '../../replica/peers/sharing.ts';
import type { Confirmation, Replication } from '../../replication/index.ts';
import { randomBelow } from '../../../runtime/index.ts';
import { keeperOrigin } from '../../replica/copy-state.ts';
import type { Agenda } from './agenda.ts';

/*
 * A keeper goes when two live holders that rank before it have confirmed its entries: members, then keepers with a
 * tables file, then older keepers. One that has no room, or no whole copy, needs only one holder of any rank.
 *
 * Nodes may disagree on the ranks. So a keeper that is going confirms for nobody, and two never count on each other.
 */

type Context = Uses<
  | 'attachments'
  | 'clock'
  | 'life'
  | 'localName'
  | 'membership'
  | 'networks'
  | 'nodes'
  | 'options'
  | 'random'
  | 'replica'
>;

type Parts = Pick<Replication, 'confirmations' | 'router'> & { readonly state: Context };

/** A member counts after this long, so that a visit does not move the data. A leaver counts it at once. */
const SETTLED_MS = 120_000;
/** How often a keeper looks again while the network has more holders than it needs. */
const RECHECK_MS = 10_000;
const RETRY_MS = 1_000;

interface Keeper {
  /** When each other holder was first seen as a member. */
  readonly seenAt: Map<string, number>;
  /** Ends the attempt to go. Null if there is none. */
  stay: (() => void) | null;
  notBefore: number;
}

/** Whether another holder of a network counts on this node to save the entries, because they share a tables file. */
export function savesForOthers(
  state: Uses<'attachments' | 'localName' | 'nodes' | 'replica'>,
  network: string,
): boolean {
  const isSharing = (holder: string): boolean =>
    state.attachments.peer(holder, network)?.file === 'shared';
  return state.replica.file === 'own' && otherHolders(state, network).some(isSharing);
}

/** Ends the keepers that a network does not need. */
export class Surplus {
  readonly #parts: Parts;
  readonly #agenda: Agenda;
  readonly #drop: (own: OwnAttachment) => void;
  readonly #keepers: PerNetwork<Keeper>;

  constructor(parts: Parts, agenda: Agenda, drop: (own: OwnAttachment) => void) {
    this.#parts = parts;
    this.#agenda = agenda;
    this.#drop = drop;
    this.#keepers = parts.state.networks.untilLeave<Keeper>(
      () => ({ seenAt: new Map(), stay: null, notBefore: -Infinity }),
      ({ stay }) => stay?.(),
    );
  }

  isGoing(network: string): boolean {
    return (this.#keepers.get(network)?.stay ?? null) !== null;
  }

  /** Gives up an attempt to go, and makes none for a while. */
  stay(network: string, forMs: number = RECHECK_MS): void {
    const keeper = this.#keepers.of(network);
    keeper.stay?.();
    keeper.notBefore = this.#parts.state.clock.now() + forMs;
    this.#agenda.after(network, forMs);
  }

  /** @param lacksRoom - whether the copy has outgrown this node's budget */
  review(own: OwnAttachment, lacksRoom: boolean): void {
    const { attachments, clock } = this.#parts.state;
    const { network } = own;
    const isUnfit = lacksRoom || own.hasRefusedWrites === true;
    if (
      attachments.holderCount(network) <= this.#needed(own, isUnfit) &&
      this.#keepers.get(network) === undefined
    )
      return;
    const keeper = this.#keepers.of(network);
    for (const it of keeper.seenAt.keys())
      if (!attachments.isMember(network, it)) keeper.seenAt.delete(it);
    if (attachments.holderCount(network) <= this.#needed(own, isUnfit)) return;
    for (const it of attachments.members(network)) keeper.seenAt.getOrInsert(it, clock.now());
    this.#agenda.after(
      network,
      keeper.notBefore > clock.now() ? keeper.notBefore - clock.now() : RECHECK_MS,
    );
    if (keeper.stay !== null || clock.now() < keeper.notBefore) return;
    const heirs = this.#heirs(own, keeper, isUnfit);
    if (heirs.length > 0) this.#go(own, keeper, heirs);
  }

  /** How many other holders make a keeper needless. */
  #needed({ copy }: OwnAttachment, isUnfit: boolean): number {
    const origin = keeperOrigin(copy);
    const isAsked = origin?.kind === 'asked';
    if (isUnfit || (copy.name === 'fetching' && !isAsked)) return 1;
    return isAsked && !origin.isLast ? 2 : this.#parts.state.options.copies;
  }

  /** The holders that must confirm before this keeper goes. Empty if it stays. */
  #heirs(own: OwnAttachment, { seenAt }: Keeper, isUnfit: boolean): string[] {
    const { state } = this.#parts;
    const { attachments, clock, localName, replica } = state;
    const { network } = own;
    const origin = keeperOrigin(own.copy);
    const needed = this.#needed(own, isUnfit);
    const isAsked = origin?.kind === 'asked';
    const isWhole = own.copy.name !== 'fetching';
    if ((isAsked && !isWhole && !isUnfit) || savesForOthers(state, network)) return [];
    const hasFile = replica.file === 'own';
    const saves = (holder: string): boolean => attachments.peer(holder, network)?.file === 'own';
    const ranksBefore = (holder: string): boolean => {
      const { endedUpTo = 0, keeps } = attachments.peer(holder, network) ?? {};
      if (isUnfit || !isWhole) return true;
      if (keeps === undefined)
        return (
          origin?.kind === 'leave' ||
          needed === 1 ||
          clock.now() - (seenAt.get(holder) ?? Infinity) >= SETTLED_MS
        );
      if (saves(holder) !== hasFile) return !hasFile;
      return (endedUpTo - (own.endedUpTo ?? 0) || (holder < localName ? -1 : 1)) < 0;
    };
    // A stopping holder that has asked for a last copy must not find this keeper going.
    const isStopping = (holder: string): boolean =>
      isAsked && origin.isLast && origin.by === holder;
    const able = otherHolders(state, network)
      .filter((it) => this.#canInherit(network, it) && !isStopping(it) && ranksBefore(it))
      .sort((a, b) => Number(saves(b)) - Number(saves(a)));
    const [first, ...rest] = able;
    // The keeper with the only file stays, unless it was only asked and has no room.
    if (first === undefined || (hasFile && isWhole && !saves(first) && !(isAsked && isUnfit)))
      return [];
    if (needed === 1) return [first];
    const second = rest.find((it) => apart(state, first, it) >= apart(state, first, localName));
    return second === undefined ? [] : [first, second];
  }

  #canInherit(network: string, holder: string): boolean {
    const { state } = this.#parts;
    return (
      isCurrent(state, holder) &&
      state.attachments.isReady(network, holder) &&
      !isDraining(state, holder) &&
      !isSuspectedHere(state.membership, holder)
    );
  }

  #go(own: OwnAttachment, keeper: Keeper, heirs: readonly string[]): void {
    const { confirmations, router, state } = this.#parts;
    const { attachments, life, random, replica } = state;
    const { network } = own;
    const files = heirs.map((it) => attachments.peer(it, network)?.file);
    const isOff = (): boolean =>
      life.hasLeft ||
      heirs.some(
        (it, at) =>
          !this.#canInherit(network, it) ||
          going.outcomes.get(it) === 'leaving' ||
          going.hasExpiredAt(it) ||
          attachments.peer(it, network)?.file !== files[at],
      );
    // A random pause parts two keepers that have refused each other.
    const giveUp = (): void => this.stay(network, RETRY_MS + randomBelow(random, RETRY_MS));
    const isConfirmed = (): boolean => heirs.every((it) => going.outcomes.has(it));
    const going: Confirmation = confirmations.create({
      network,
      scope: 'lasting',
      members: () => heirs,
      onProgress: () => {
        if (isOff()) return giveUp();
        if (!isConfirmed()) return;
        going.stop();
        const finish = (): void => (isOff() || !isConfirmed() ? giveUp() : this.#drop(own));
        const saver = heirs.find((_, at) => files[at] === 'own');
        if (replica.file !== 'own' || saver === undefined)
          return void life.after(0, () => keeper.stay === stay && finish());
        router.outboxes.of(network, saver).ask('\0', WRITES_KIND.save, NO_BYTES, (ack) => {
          if (keeper.stay !== stay) return;
          if (ack?.save === 'saved') finish();
          else this.stay(network);
        });
      },
      onLeft: () => undefined,
    });
    const stay = (): void => {
      keeper.stay = null;
      going.stop();
    };
    keeper.stay = stay;
    going.start();
  }
}
