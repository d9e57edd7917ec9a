import type { Registry, RegistryOptions } from '../../../src/add-ons/registry/index.ts';
import type { Network, TableCodec } from '../../../src/networkdb/index.ts';
import { utf8 } from '../../../src/networkdb/index.ts';
import type { CheckResult, EventFields } from '../history/events.ts';
import { instanceValue, memberOfInstance, RETURN_MS } from '../history/events.ts';
import type { Caller } from './caller.ts';
import { Gateway } from './gateway.ts';
import { ADDRESSES } from './simulated-http.ts';

/** A service's use of `networkdb/registry` on one network. Every member reads the list, and may be a backend too. */
export class Directory {
  readonly #caller: Caller;
  readonly #network: Network;
  readonly #registry: Registry<string>;
  readonly #signal: AbortSignal;
  readonly #draw: number;
  #gateway: Gateway | null = null;
  /** By member: until when this one may doubt it, because it has failed. */
  readonly #doubtedUntil = new Map<string, number>();
  #value: string | null = null;
  #hasCheck = false;
  #result: CheckResult = 'passes';
  #lastOffer = '';
  #listed: readonly string[] = [];
  /** The peers that this member has not suspected since its instance was left out. Null while that is listed. */
  #contacts: Set<string> | null = null;

  constructor(caller: Caller, network: Network, signal: AbortSignal, draw: number) {
    const { db } = caller;
    this.#caller = caller;
    this.#network = network;
    this.#signal = signal;
    this.#draw = draw;
    this.#registry = this.#openHandle(utf8());
    for (const event of ['suspect', 'fail', 'leave'] as const)
      db.on(event, ({ name }) => this.#contacts?.delete(name), { signal });
    const joined = ({ name }: { readonly name: string }): void => {
      if (this.#doubtedUntil.has(name))
        this.#doubtedUntil.set(name, network.node.clock.now() + RETURN_MS);
    };
    db.on('fail', ({ name }) => this.#doubtedUntil.set(name, Infinity), { signal });
    db.on('join', joined, { signal });
    const unfollow = network.node.onStanding(() => this.#noteOffer());
    this.#registry.subscribe((values) => this.#noteList(values));
    signal.addEventListener('abort', () => unfollow());
  }

  /** What this member has registered, if anything. */
  get value(): string | null {
    return this.#value;
  }

  /** Makes this member a gateway, unless it is one. */
  openGateway(): Gateway {
    if (this.#gateway !== null) return this.#gateway;
    const handles = {
      plain: this.#registry,
      open: this.#openHandle(utf8(), { failOpen: true }),
      http: this.#openHandle(ADDRESSES),
    };
    return (this.#gateway = new Gateway(this.#caller, this.#network.name, handles, this.#draw));
  }

  /** Registers a value that was never used, in place of any earlier one. */
  register(hasCheck: boolean): void {
    this.#value = instanceValue(this.#caller.db.name, this.#caller.nextLabel());
    this.#hasCheck = hasCheck;
    this.#noteOffer();
    this.#registry.register(this.#value, hasCheck ? { check: () => this.#check() } : {});
  }

  /** Decides what the checks do from now on. */
  setResult(result: CheckResult): void {
    this.#result = result;
    this.#noteOffer();
  }

  async withdraw(): Promise<void> {
    const ended = this.beginWithdrawal();
    await this.#registry.withdraw();
    ended();
  }

  /** Records that the program withdraws. @returns the function to call when the library's wait has ended */
  beginWithdrawal(): () => void {
    const { nextLabel, record } = this.#caller;
    const [id, network] = [nextLabel(), this.#network.name];
    this.#value = null;
    this.#noteOffer();
    record({ kind: 'withdrawing', network, id });
    return () => {
      const isValid = this.#network.node.isOpen && this.#network.standing !== 'left';
      const peers = isValid ? this.#network.peers() : [];
      const contacts = peers.filter((name) => this.#contacts?.has(name));
      record({ kind: 'withdrew', network, id, contacts });
    };
  }

  read(): Pick<EventFields['read'], 'instances' | 'instancesBySubscription'> {
    return { instances: this.#registry.list(), instancesBySubscription: this.#listed };
  }

  #openHandle<T>(codec: TableCodec<T>, options?: RegistryOptions): Registry<T> {
    const handle = this.#caller.registry?.(this.#network, 'orders', codec, options);
    if (handle === undefined) throw new Error('the feature registry needs Surroundings.registry');
    this.#signal.addEventListener('abort', () => void handle.close());
    return handle;
  }

  #check(): unknown {
    if (this.#result === 'throws') throw new Error('the database is gone');
    if (this.#result === 'hangs') return new Promise(() => undefined);
    return Promise.resolve(this.#result === 'passes');
  }

  #noteOffer(): void {
    const offer = {
      value: this.#value,
      check: this.#hasCheck ? this.#result : null,
      isJoining: this.#network.standing === 'joining',
    };
    if (JSON.stringify(offer) === this.#lastOffer) return;
    this.#lastOffer = JSON.stringify(offer);
    this.#caller.record({ kind: 'offered', network: this.#network.name, ...offer });
  }

  #noteList(values: readonly string[]): void {
    const { db, record } = this.#caller;
    const { name: network, node } = this.#network;
    const isDoubted = (name: string): boolean =>
      node.isSuspect(name) ||
      db.member(name)?.state === 'suspect' ||
      node.clock.now() <= (this.#doubtedUntil.get(name) ?? -Infinity);
    const hasOwn = (list: readonly string[]): boolean =>
      list.map(memberOfInstance).includes(db.name);
    if (hasOwn(values)) this.#contacts = null;
    else if (hasOwn(this.#listed))
      this.#contacts = new Set(this.#network.peers().filter((name) => !isDoubted(name)));
    const suspected = this.#listed.filter(
      (value) => !values.includes(value) && isDoubted(memberOfInstance(value)),
    );
    this.#listed = values;
    record({ kind: 'listed', network, values, suspected });
  }
}
