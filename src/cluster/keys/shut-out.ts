import type { Uses } from '../../memberlist/index.ts';
import { isMember, listed, withoutMembers } from '../../memberlist/index.ts';
import type { Address } from '../../runtime/index.ts';
import { formatAddress } from '../../runtime/index.ts';
import { isOwnAddress, isOwnHost } from '../join/own-host.ts';
import { namesOf, usableKeys } from '../key-state/state.ts';
import type { KeyRequests } from './key-requests.ts';
import type { KeyStore } from './key-store.ts';

export type ShutOutContext = Uses<'delegates' | 'events' | 'local' | 'ports' | 'table'> & {
  readonly rejoin: { readonly lost: { addresses(): Address[] } };
  readonly seeds: { hosts(): Address[] };
};

/** A process has refused all our keys, and has said that this one is revoked. */
interface Answer {
  readonly host: string;
  readonly fingerprint: string;
}

/** The most answers that are kept. The oldest is forgotten first. */
const MAX_ANSWERS = 4_096;

/**
 * Finds out that this member has missed a revocation, and so gets no further write.
 *
 * It is shut out once more hosts say that its key is revoked than still share that key, its own included. A mere refusal
 * is not enough, or new pods with a wrong key would take the last good replica out. The answers have no seal, because the
 * two sides share no key. So only the hosts of its seeds and of members that it has known count.
 *
 * That is judged anew only when it meets a seed, or a member that has said so. If those hosts fall silent or restart, or
 * another process comes with the revoked key, its tables are as old as before.
 */
export class ShutOut {
  /** Why this member is shut out, or null if it is not. */
  reason: string | null = null;
  readonly #context: ShutOutContext;
  readonly #store: KeyStore;
  readonly #requests: KeyRequests;
  /** By address. */
  readonly #answers = new Map<string, Answer>();

  constructor(context: ShutOutContext, store: KeyStore, requests: KeyRequests) {
    this.#context = context;
    this.#store = store;
    this.#requests = requests;
    context.events.listeners.on('join', (member) => {
      const hasSaid = this.#answers.delete(formatAddress(member));
      if (this.reason === null) return;
      if (hasSaid || context.seeds.hosts().some(({ host }) => host === member.host)) this.#judge();
    });
  }

  /** Notes that a process shares no key with us, and says that one of ours is revoked. */
  heard(from: Address, fingerprint: string): void {
    const address = formatAddress(from);
    const isNew = this.#answers.get(address)?.fingerprint !== fingerprint;
    const [oldest = address] = this.#answers.set(address, { host: from.host, fingerprint }).keys();
    if (this.#answers.size > MAX_ANSWERS) this.#answers.delete(oldest);
    if (this.reason === null) this.#judge();
    if (this.reason === null && isNew) this.#askOthers();
  }

  /** The members of a large cluster share the search for its seeds and lost members, so each would need minutes to hear from most. */
  #askOthers(): void {
    const heard = new Set(this.#answers.values().map(({ host }) => host));
    for (const address of withoutMembers(this.#context.table, this.#asked()))
      if (!heard.has(address.host) && !isOwnAddress(this.#context, address))
        this.#requests.ask(address);
  }

  /** Those whose word counts. An address of the other IP family may be the twin of another. */
  #asked(): Address[] {
    const { local, rejoin, seeds } = this.#context;
    const all = [...seeds.hosts(), ...this.#memberAddresses(), ...rejoin.lost.addresses()];
    return all.filter(({ host }) => host.includes(':') === local.address.host.includes(':'));
  }

  #memberAddresses(): Address[] {
    const members = this.#context.table.all().filter(isMember);
    return members.map(({ address }) => address);
  }

  #judge(): void {
    const { delegates, local } = this.#context;
    const hostOf = ({ host }: { readonly host: string }): string =>
      isOwnHost(this.#context, host) ? local.address.host : host;
    const ours = namesOf(usableKeys(this.#store.keys));
    const answers = [...this.#answers.values()].filter((it) => ours.includes(it.fingerprint));
    const against = Map.groupBy(answers, hostOf);
    const members = Map.groupBy(this.#memberAddresses(), hostOf);
    const hosts = [...new Set(this.#asked().map(hostOf))];
    // A host with several workers speaks with the voice of most of them.
    const voiceOf = (host: string): number =>
      (against.get(host)?.length ?? 0) - (members.get(host)?.length ?? 0);
    const saying = hosts.filter((host) => voiceOf(host) > 0);
    const isOut = saying.length > hosts.filter((host) => voiceOf(host) < 0).length;
    if (isOut === (this.reason !== null)) return;
    this.reason = isOut
      ? `the members at ${listed(saying.sort())} say that its key ${answers[0]?.fingerprint} is revoked, so it gets none of their writes`
      : null;
    delegates.readiness?.onShutOut();
  }
}
