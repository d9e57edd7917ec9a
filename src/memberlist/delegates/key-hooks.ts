import type { ErrorMessage, PushPullMessage, Refusal } from '../../codec/index.ts';
import type { Address, GossipError } from '../../runtime/index.ts';

/**
 * Where the transport calls on key management (`cluster/keys/`). SWIM itself only encrypts with the keyring that it is
 * given.
 */
export interface KeyHooks {
  /** Handles a key datagram. @param carry - sends the answer, if the datagram came over a stream */
  receive(datagram: Uint8Array, from: Address, carry?: (answer: Uint8Array) => void): void;
  /** Called when a peer has refused a request for its key, before the peer is asked for a newer one. */
  openLacking(error: GossipError): void;
  /** Adds what is known of the cause to such a refusal. */
  explain(error: GossipError): GossipError;
  readonly requests: { ask(to: Address, done?: (isShared: boolean) => void): void };
  readonly store: { readonly keys: { readonly state: { readonly rotation: number } } };
  /** Keeps out a peer that could not read this member's packets. */
  readonly check: {
    offer(request: PushPullMessage): PushPullMessage;
    acknowledged(from: Address, key: string): void;
    refusalOf(request: PushPullMessage, seal: string | null): ErrorMessage | null;
  };
  /** Hears of traffic with another key, label or wire. */
  readonly foreign: {
    refused(what: 'packets' | 'streams', from: Address, refusal: Refusal): void;
    warnNow(host: string): void;
  };
}

/** The context of a component that needs the cluster's keys. */
export interface KeysContext {
  readonly keyManager: KeyHooks;
}
