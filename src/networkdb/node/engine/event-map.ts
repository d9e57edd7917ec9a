import type { MemberEventMap } from '../../../memberlist/index.ts';
import { StateError } from '../../../runtime/index.ts';
import type { MessagesLost } from '../../messages/channels/losses.ts';
import type { Converged, WriteConflict } from '../../replication/index.ts';
import type { PeersChanged } from '../../ownership/ownership.ts';

/** Events of a `NetworkDB`: those of the membership, the tables and the channels. */
export interface NetworkDBEventMap extends MemberEventMap {
  /** Two members wrote a key at the same Lamport time. All members keep the same winner. */
  writeConflict: [conflict: WriteConflict];
  /** Channel messages to or from this member were lost. Emitted on both sides. */
  messagesLost: [loss: MessagesLost];
  /**
   * All members of a network hold the same entries as this node. Members that cannot confirm their entries are left
   * out. The event is emitted again after the entries or the members change. The node checks for this only while a
   * listener has been added with `on`.
   */
  converged: [event: Converged];
  /** `peers()` or `membersFor()` of a network that this node is on, or has just left, may have changed. */
  peers: [event: PeersChanged];
  /**
   * Others had counted this member as failed, as after a freeze or a partition. It has missed their messages, and
   * they may have worked on its keys, so drop what you have cached.
   */
  rejoin: [];
}

/** The events that come from the membership layer. */
export const FORWARDED_EVENTS: readonly (keyof MemberEventMap)[] = [
  'join',
  'suspect',
  'fail',
  'leave',
  'update',
  'nameConflict',
  'warning',
];
const OWN_EVENTS = ['writeConflict', 'messagesLost', 'converged', 'peers', 'rejoin'] as const;
/**
 * A node never emits `error`. The name is accepted because `once()` and `on()` of `node:events` add a listener for it.
 */
const ERROR_EVENT = 'error';

/** Validates the arguments of `on`. @throws StateError `ERR_ARGUMENT_INVALID` */
export function checkListener(name: string, listener: unknown): void {
  const isEvent = ([...FORWARDED_EVENTS, ...OWN_EVENTS, ERROR_EVENT] as readonly string[]).includes(
    name,
  );
  if (isEvent && typeof listener === 'function') return;
  const text = isEvent ? `a listener of ${name} must be a function` : `there is no event ${name}`;
  throw new StateError('ERR_ARGUMENT_INVALID', text, { event: name });
}
