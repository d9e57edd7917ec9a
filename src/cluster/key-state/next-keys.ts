import type { RingKey } from '../../codec/index.ts';
import type { KeyState, Moment } from './state.ts';
import { isSendable, isUnannounced } from './state.ts';
import { addToRing, exposeTo, settle } from './moves.ts';
import type { KeyringCall } from './on-call.ts';
import { onCall } from './on-call.ts';
import type { Edit } from './on-file.ts';
import { onFile, takeMissedStep } from './on-file.ts';
import type { Heard, Reaction } from './on-message.ts';
import { onAnswer, onMessage, returnToFirstKey } from './on-message.ts';
import type { NewRotation } from './on-rotation.ts';
import { advance, begin, retire, revokeDropped, stop } from './on-rotation.ts';
import type { Start } from './on-start.ts';
import { onStart } from './on-start.ts';
import type { KeyMessage } from './key-message.ts';

/** We are about to send a message that is encrypted with the key `seal`. */
type Sending = Readonly<{ type: 'send'; kind: KeyMessage['kind']; seal: RingKey }>;

/** Everything that can change a member's keys. */
export type KeyEvent =
  /** The process starts, with its configuration and its key file. The command-line tool starts over when that file changes. */
  | ({ readonly type: 'start' } & Start)
  /** The application calls a method of `keyring`. */
  | KeyringCall
  /** The operator has edited the key file. */
  | ({ readonly type: 'file' } & Edit)
  /** This member begins a rotation. */
  | ({ readonly type: 'begin' } & NewRotation)
  /** The rotation that this member coordinates takes its next step, or is aborted. */
  | { readonly type: 'advance' | 'stop' }
  /**
   * A retirement begins: the members give up the rotated keys that a removed key could have fetched. This event comes
   * once a survey has found no member that still has the removed key.
   */
  | { readonly type: 'retire' }
  /** A majority has answered that survey, so the keys that have left our key file are revoked. */
  | { readonly type: 'revokeDropped' }
  /** A key message arrives that is not the answer to one of our requests for the current key. */
  | ({ readonly type: 'message' } & Heard)
  /** The answer to one of our open requests for the current key arrives. */
  | ({ readonly type: 'answer' } & Heard)
  | Sending
  /** A peer has refused us, because it encrypts with one of the operator's keys that we no longer decrypt with. */
  | { readonly type: 'refused'; readonly lacking: RingKey };

/** A member's keys after an event, and what the member must do about the event. */
export interface Outcome extends Reaction {
  readonly keys: KeyState;
  /** The member has refused an edit of the key file, because it puts this revoked key first. */
  readonly refusedKey?: RingKey;
}

/**
 * Returns a member's keys after an event. It changes no argument and reads nothing else, so the member and the
 * exhaustive search in `sim/key-orders/` run the same rules. `key-table.ts` has the roles and the invariants.
 */
export function nextKeys(keys: KeyState, event: KeyEvent, moment: Moment): Outcome {
  switch (event.type) {
    case 'start':
      return { keys: onStart(event, moment) };
    case 'add':
    case 'use':
    case 'remove':
    case 'replace':
      return { keys: onCall(keys, event, moment) };
    case 'file':
      return onFile(keys, event, moment);
    case 'begin':
      return { keys: begin(keys, event) };
    case 'advance':
      return { keys: advance(keys, moment) };
    case 'stop':
      return { keys: stop(keys, moment) };
    case 'retire':
      return { keys: retire(keys, moment) };
    case 'revokeDropped':
      return { keys: revokeDropped(keys) };
    case 'message':
    case 'answer': {
      const hear = event.type === 'message' ? onMessage : onAnswer;
      const outcome = hear(returnToFirstKey(keys, event, moment), event, moment);
      return { ...outcome, keys: takeMissedStep(keys, outcome.keys) };
    }
    case 'send':
      return { keys: onSend(keys, event, moment) };
    case 'refused':
      return { keys: settle(keys, addToRing(keys, event.lacking)) };
  }
}

/** Returns the same state if the message changes nothing, as most do. */
function onSend(keys: KeyState, { kind, seal }: Sending, { memberCount }: Moment): KeyState {
  const counted = memberCount > keys.members ? { ...keys, members: memberCount } : keys;
  // Every message but a request holds our sendable keys, so whoever has the key that encrypts it (the seal) can read them.
  const showsKeys = kind !== 'ask' && keys.sendable.length > 0 && !isUnannounced(keys, seal);
  if (!showsKeys || isSendable(keys, seal) || keys.exposedTo.includes(seal.fingerprint))
    return counted;
  return settle(keys, exposeTo(counted, [seal]));
}
