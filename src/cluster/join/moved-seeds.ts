import type { AckMessage } from '../../codec/index.ts';
import type { PingContext, PushPullCallback, Uses } from '../../memberlist/index.ts';
import { isClosedPort, isRejection, portsOf } from '../../memberlist/index.ts';
import type { Address, GossipError } from '../../runtime/index.ts';
import { formatAddress } from '../../runtime/index.ts';
import type { WarnContext } from '../warnings.ts';
import { isOwnHost } from './own-host.ts';
import type { SeedSurvey } from './seed-survey.ts';
import { setBounded } from './seed-survey.ts';

/*
 * Finds the member of a seed such as `10.0.0.5:7946` after a reload has moved it: the new process starts while the old one
 * still holds the port, and so takes another of `bindPorts`.
 *
 * A port may also have been named to keep two clusters on one host apart. So this node only pings the other ports, which
 * merges nothing. It joins a listener whose ack says that the seed's port is in its own range, and no other. One
 * that may be the member all the same is remembered for `seed-blockers.ts`.
 */

type Context = Uses<
  'config' | 'delegates' | 'endpoints' | 'listening' | 'local' | 'ports' | 'table'
> &
  Pick<PingContext, 'pinger'> &
  WarnContext & {
    readonly seeds: SeedSurvey;
    readonly seedChecks: { ignoredListener(seed: Address, port: number): void };
  };

/** Exchanges member lists with an address. @returns a function that cancels it without calling `done` */
export type Exchange = (to: Address, done: PushPullCallback) => () => void;

/** What is at another port of a seed's host. */
type Finding =
  | 'member'
  /** Another program, or a member whose range lacks the seed's port. */
  | 'stranger'
  | 'closed'
  /** No connection comes about, as behind a firewall. */
  | 'unreached'
  | DoubtfulListener['finding'];

/** A listener that may be the seed's member, but has not shown it. */
export interface DoubtfulListener {
  readonly port: number;
  /** `silent`: it accepts connections, as a paused process does. */
  readonly finding: 'silent' | 'rejects';
}

/** Workers take the low ports first. */
const PORTS_AT_ONCE = 4;
/** Long enough for one lost SYN. */
const CONNECT_MS = 1_500;
const ANSWER_MS = 5_000;
/** Pods start, and DNS drops stopped ones, within this time. */
const SETTLED_MS = 30_000;
/** A listener with another key warns of each ping, so it is left alone for this long. */
const REJECTED_MS = 3_600_000;

export class MovedSeeds {
  readonly #context: Context;
  /** When a listener last rejected this node, by its address. */
  readonly #rejectedAt = new Map<string, number>();
  /** By a seed's address, what the latest search of its host has left in doubt. */
  readonly #doubts = new Map<string, DoubtfulListener>();

  constructor(context: Context) {
    this.#context = context;
  }

  doubtAt(seed: Address): DoubtfulListener | undefined {
    return this.#doubts.get(formatAddress(seed));
  }

  /** Runs an exchange with an address. If that is a seed whose member has moved, it runs one with that member instead. */
  follow(seed: Address, exchange: Exchange, done: PushPullCallback): () => void {
    const { config, seeds } = this.#context;
    let cancel = exchange(seed, (error) => {
      const { bindPorts } = config;
      if (error === null || bindPorts === null || !isClosedPort(error)) return done(error);
      const range = portsOf(bindPorts);
      const isSought = range.includes(seed.port) && this.#isWorthSearching(seed);
      const named = isSought ? seeds.namedPortsAt(seed.host) : [];
      if (!named.includes(seed.port) || isOwnHost(this.#context, seed.host)) return done(error);
      const doubts: DoubtfulListener[] = [];
      const search = (ports: readonly number[]): void => {
        if (ports.length === 0 || !this.#isWorthSearching(seed)) {
          const doubt = doubts.find(({ finding }) => finding === 'silent') ?? doubts[0];
          if (doubt === undefined) this.#doubts.delete(formatAddress(seed));
          else setBounded(this.#doubts, formatAddress(seed), doubt);
          return done(error);
        }
        const some = ports.slice(0, PORTS_AT_ONCE);
        cancel = this.#askAll(seed, some, (findings) => {
          const port = some[findings.indexOf('member')];
          if (port !== undefined) return void (cancel = this.#join(seed, port, exchange, done));
          for (const [at, finding] of findings.entries())
            if (finding === 'silent' || finding === 'rejects')
              doubts.push({ port: some[at] as number, finding });
          // A firewall that drops these ports would drop the rest too.
          search(findings.every((it) => it === 'unreached') ? [] : ports.slice(PORTS_AT_ONCE));
        });
      };
      search(range.filter((port) => !named.includes(port)));
    });
    return () => cancel();
  }

  /** A node that has found its cluster searches only a host that has long been without a member, as after a partition. */
  #isWorthSearching(seed: Address): boolean {
    const { delegates, seeds, table } = this.#context;
    const { readiness } = delegates;
    const hasCluster = readiness ? readiness.readyMember() === 'known' : table.memberCount() > 1;
    if (!hasCluster) return true;
    return seeds.closedMs(seed) >= SETTLED_MS && !hasMemberOn(this.#context, seed.host);
  }

  #join(seed: Address, port: number, exchange: Exchange, done: PushPullCallback): () => void {
    const moved = { host: seed.host, port };
    this.#context.warn.seedFollowed(seed, port);
    const end = this.#context.seeds.standsIn(moved, seed);
    const cancel = exchange(moved, (error) => {
      end();
      done(error);
    });
    return () => {
      end();
      cancel();
    };
  }

  /** Calls back once a member is found, or all ports have been asked. */
  #askAll(
    seed: Address,
    ports: readonly number[],
    done: (findings: readonly (Finding | null)[]) => void,
  ): () => void {
    const findings = ports.map((): Finding | null => null);
    const cancels = ports.map((port, at) =>
      this.#ask(seed, port, (finding) => {
        findings[at] = finding;
        if (finding === 'stranger' || finding === 'rejects')
          this.#context.seedChecks.ignoredListener(seed, port);
        if (finding !== 'member' && findings.includes(null)) return;
        cancelAll();
        done(findings);
      }),
    );
    const cancelAll = (): void => {
      for (const cancel of cancels) cancel();
    };
    return cancelAll;
  }

  #ask(seed: Address, port: number, done: (finding: Finding) => void): () => void {
    const { listening, pinger, ports } = this.#context;
    const address = { host: seed.host, port };
    const rejectedAt = this.#rejectedAt.get(formatAddress(address)) ?? -Infinity;
    if (ports.clock.now() - rejectedAt < REJECTED_MS) {
      const turn = ports.clock.schedule(0, () => done('rejects'));
      return () => turn.cancel();
    }
    let isConnected = false;
    const end = (finding: Finding): void => {
      cancel();
      done(finding);
    };
    const timer = listening.schedule(CONNECT_MS, () => isConnected || end('unreached'));
    const cancelPing = pinger.streamPing(
      { name: '', address },
      ANSWER_MS,
      (_, error, ack) => {
        const finding =
          error === null ? this.#findingOfAck(seed, ack) : findingOfError(error, isConnected);
        if (finding === 'rejects')
          setBounded(this.#rejectedAt, formatAddress(address), ports.clock.now());
        end(finding);
      },
      { onConnected: () => (isConnected = true) },
    );
    const cancel = (): void => {
      timer.cancel();
      cancelPing();
    };
    return cancel;
  }

  #findingOfAck(seed: Address, ack: AckMessage | undefined): Finding {
    const { firstPort = 0, lastPort = -1 } = ack ?? {};
    return firstPort <= seed.port && seed.port <= lastPort ? 'member' : 'stranger';
  }
}

function findingOfError(error: GossipError, isConnected: boolean): Finding {
  if (isRejection(error)) return 'rejects';
  if (!isConnected) return isClosedPort(error) ? 'closed' : 'unreached';
  return error.code === 'ERR_TIMEOUT' || error.fields['reason'] === 'idle' ? 'silent' : 'stranger';
}

/** Whether a member is listed at some port of `bindPorts` on a host. */
export function hasMemberOn(
  { config, endpoints }: Uses<'config' | 'endpoints'>,
  host: string,
): boolean {
  const ports = config.bindPorts === null ? [] : portsOf(config.bindPorts);
  return ports.some((port) => endpoints.find({ host, port }) !== undefined);
}
