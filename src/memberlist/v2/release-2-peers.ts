import type { ErrorMessage, PingMessage } from '../../codec/index.ts';
import { NO_BYTES } from '../../codec/index.ts';
import type { Address, Clock, GossipError } from '../../runtime/index.ts';
import { formatAddress } from '../../runtime/index.ts';
import type { MemberlistDelegates } from '../delegates/delegates.ts';
import type { EndpointIndex } from '../members/endpoint-index.ts';
import type { MemberFacts } from '../members/member.ts';

/*
 * Members of 2.0 speak no Noise, and get keys in packets. Only what is authenticated makes a peer count as one: the
 * metadata that it has announced, or its answer to a probe that holds nothing.
 *
 * 2.0 refuses a handshake in the clear, which anybody could do in its name. So that refusal only leads to the probe: a
 * ping in the old format. A later release refuses the probe, as it does every old request from one that speaks Noise.
 */

interface Context {
  readonly delegates: MemberlistDelegates;
  readonly endpoints: EndpointIndex;
  readonly ports: { readonly clock: Clock };
}

/** What is known about the release of the process at an address. */
export type Release = '2.0' | 'later' | 'unknown';

/** The proof holds for the process that we listed at the time. */
interface Proof {
  readonly facts: MemberFacts | undefined;
  readonly at: number;
}

export const RELEASE_PROBE: PingMessage = {
  type: 'ping',
  seq: 0,
  node: '',
  sourceAddress: NO_BYTES,
  sourcePort: 0,
  sourceNode: '',
};

/** The answer to an old request from a sender that speaks Noise. */
export const USE_NOISE: ErrorMessage = { type: 'error', reason: 'refused', text: 'use Noise' };

export function asksForNoise({ fields }: GossipError): boolean {
  return fields['remoteText'] === USE_NOISE.text;
}

/** Whether a handshake was refused in the words of 2.0. */
export function mayComeFromRelease2({ fields }: GossipError): boolean {
  return fields['remoteText'] === 'ERR_CODEC_MALFORMED';
}

/** Tells which peers run release 2.0. */
export class Release2Peers {
  readonly #context: Context;
  /** By address, oldest first. */
  readonly #proofs = new Map<string, Proof>();

  constructor(context: Context) {
    this.#context = context;
  }

  releaseAt(address: Address): Release {
    const { delegates, endpoints, ports } = this.#context;
    const facts = endpoints.find(address)?.facts;
    const announced = facts && delegates.releaseOf?.(facts.metadata);
    if (announced !== undefined && announced !== 'unknown') return announced;
    const proof = this.#proofs.get(formatAddress(address));
    if (proof === undefined || proof.facts !== facts) return 'unknown';
    // Without a start id, nothing shows that another process has taken the address.
    const isSameProcess = facts !== undefined && facts.startId.length > 0;
    return isSameProcess || ports.clock.now() - proof.at < PROOF_MS ? '2.0' : 'unknown';
  }

  /** Notes that the process at an address has answered a probe as 2.0 does. */
  proved(address: Address): void {
    const { endpoints, ports } = this.#context;
    this.disproved(address);
    const proof = { facts: endpoints.find(address)?.facts, at: ports.clock.now() };
    this.#proofs.set(formatAddress(address), proof);
    const [oldest = ''] = this.#proofs.keys();
    if (this.#proofs.size > MAX_PROOFS) this.#proofs.delete(oldest);
  }

  disproved(address: Address): void {
    this.#proofs.delete(formatAddress(address));
  }
}

const PROOF_MS = 30_000;
const MAX_PROOFS = 4096;
