import type { KeepRequest, NetworkEvent, Wipe } from '../../codec/index.ts';
import type { OwnAttachment } from '../replica/peers/attachments.ts';

/** What a flush lacks: a holder on another host, or one with a tables file. */
export type Need = 'host' | 'file';

/** What replication asks of this node's keepers, and tells them (`copies/keepers/keepers.ts`). */
export interface KeeperHooks {
  /** A holder asks this node to keep a network. @returns whether it is a holder now */
  asked(network: string, from: string, request: KeepRequest): boolean;
  /** Whether this node is about to drop its copy, so that nobody may count on it. */
  isGoing(network: string): boolean;
  /** Asks a member to keep a network for a flush, even in a deploy. @returns whether an answer is due */
  recruitFor(network: string, need: Need): boolean;
  /** A flush has resolved with its writes on this host alone. */
  warnOfOneCopy(network: string, holders: readonly string[]): void;
  /** Whether a keeper may store one more entry. */
  hasRoomFor(network: string, bytes: number): boolean;
  /** A keeper has refused a write for lack of room. */
  refusedWrite(own: OwnAttachment): void;
  /** A member that has a tables file leaves the cluster. */
  stoppedWithFile(member: string): void;
  /** A member has left a network. */
  heardOfLeave(event: NetworkEvent): void;
  heardOfWipe(wipe: Wipe): void;
  /** A joiner asks whether this node has a network. */
  wake(network: string): void;
}
