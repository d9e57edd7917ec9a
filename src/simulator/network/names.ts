import type { Clock, Resolver } from '../../runtime/index.ts';
import { canonicalHost, Counters, TransportError } from '../../runtime/index.ts';
import { checkArgument, checkDuration, checkList, checkText, hostGiven } from '../arguments.ts';

/** The records and faults of a simulated name service. */
export class MemoryNames {
  readonly #hosts = new Map<string, readonly string[]>();
  readonly #report: (text: string) => void;
  readonly #counters = new Counters();
  readonly #guard: () => void;
  #delayMs = 0;
  #isFailing = false;

  /**
   * @param report - called with a description of each change
   * @param guard - throws once changes are no longer allowed
   */
  constructor(
    report: (text: string) => void = () => undefined,
    guard: () => void = () => undefined,
  ) {
    this.#report = report;
    this.#guard = guard;
  }

  /**
   * Sets the addresses of a name. An empty list makes it unknown.
   *
   * @throws StateError with `ERR_ARGUMENT_INVALID`
   */
  set(name: string, hosts: readonly string[]): void {
    this.#guard();
    checkText('name', name);
    checkList('hosts', hosts);
    const addresses = hosts.map((host, at) => hostGiven(`hosts[${at}]`, host));
    const before = this.#hosts.get(name) ?? [];
    this.#hosts.set(name, addresses);
    if (addresses.join() === before.join()) return;
    this.#report(`names: ${name} is ${addresses.length === 0 ? 'unknown' : addresses.join(' ')}`);
  }

  /**
   * Sets how long lookups take. A node with a shorter `dns.timeoutMs` times out.
   *
   * @throws StateError with `ERR_ARGUMENT_INVALID`
   */
  setDelay(delayMs: number): void {
    this.#guard();
    checkDuration('delayMs', delayMs);
    if (delayMs !== this.#delayMs) this.#report(`names: answers take ${delayMs} ms`);
    this.#delayMs = delayMs;
  }

  /** Whether every lookup of a name fails from now on; addresses need no lookup. */
  setFailing(isFailing: boolean): void {
    this.#guard();
    checkArgument(typeof isFailing === 'boolean', 'isFailing', isFailing, 'true or false');
    if (isFailing !== this.#isFailing) this.#report(`names: ${isFailing ? 'failing' : 'working'}`);
    this.#isFailing = isFailing;
  }

  /** Milliseconds until an answer. */
  get delayMs(): number {
    return this.#delayMs;
  }

  /** Whether every lookup fails. */
  get isFailing(): boolean {
    return this.#isFailing;
  }

  /** Returns a name's current addresses; empty if it is unknown or the service is failing. */
  find(name: string): readonly string[] {
    return this.#isFailing ? [] : (this.#hosts.get(name) ?? []);
  }

  /** Like `find`, but counts the lookup. `isLate` means that it timed out. @internal */
  answer(name: string, isLate: boolean): readonly string[] {
    this.#counters.add('lookups.asked');
    if (isLate) this.#counters.add('lookups.late');
    else if (this.#isFailing) this.#counters.add('lookups.failed');
    return isLate ? [] : this.find(name);
  }

  /** Returns a copy of the lookup counters: `asked`, including `failed` (`setFailing`) and `late`. @internal */
  counters(): Record<string, number> {
    return this.#counters.snapshot();
  }
}

/** One process's resolver, backed by a {@link MemoryNames}. */
export class MemoryResolver implements Resolver {
  readonly #clock: Clock;
  readonly #names: MemoryNames;
  #asking = 0;

  constructor(clock: Clock, names: MemoryNames = new MemoryNames()) {
    this.#clock = clock;
    this.#names = names;
  }

  /** Sets the addresses of a name. An empty list makes it unknown. */
  set(name: string, hosts: readonly string[]): void {
    this.#names.set(name, hosts);
  }

  /** Number of pending lookups. Their timers belong to the name service, not the process. @internal */
  get asking(): number {
    return this.#asking;
  }

  lookup(
    host: string,
    done: (error: TransportError | null, hosts: readonly string[]) => void,
  ): void {
    this.#lookup(host, Infinity, done);
  }

  /** Fails a slower lookup with `ERR_NAME_LOOKUP` and ignores its late answer. */
  within(timeoutMs: number): Resolver {
    return {
      lookup: (host, done) => {
        this.#lookup(host, timeoutMs, done);
      },
    };
  }

  #lookup(
    host: string,
    timeoutMs: number,
    done: (error: TransportError | null, hosts: readonly string[]) => void,
  ): void {
    const literal = canonicalHost(host);
    const delayMs = literal === null ? this.#names.delayMs : 0;
    const isLate = delayMs > timeoutMs;
    this.#asking += 1;
    this.#clock.schedule(isLate ? timeoutMs : delayMs, () => {
      this.#asking -= 1;
      const found = literal === null ? this.#names.answer(host, isLate) : [literal];
      const hosts = [...new Set(found)];
      if (hosts.length > 0) return done(null, hosts);
      const why = isLate ? `no answer within ${timeoutMs} ms` : 'the name server has failed';
      const isDown = isLate || this.#names.isFailing;
      const cause = isDown ? Object.assign(new Error(why), { code: 'EAI_AGAIN' }) : undefined;
      const text = `no address found for ${host}: ${isDown ? why : 'define it with names.set()'}`;
      done(new TransportError('ERR_NAME_LOOKUP', text, { host, cause }), []);
    });
  }
}
