import type { ErrorMessage, PushPullMessage, Refusal } from '../../codec/index.ts';
import type { Address, GossipError, StreamConnection } from '../../runtime/index.ts';

/**
 * Where the transport calls on key management (`cluster/keys/`). SWIM itself only encrypts with the keyring that it is
 * given.
 */
export interface KeyHooks {
  readonly transport: {
    /** Handles a key datagram. */
    receive(datagram: Uint8Array, from: Address): void;
    /** Returns the function that takes the bytes of a stream about keys. It calls `end` after its last write. */
    accept(connection: StreamConnection, end: () => void): (bytes: Uint8Array) => void;
  };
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
