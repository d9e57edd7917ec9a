import type { BootstrapBlocker } from '../../../cluster/index.ts';
import type { Timer } from '../../../runtime/index.ts';
import type { Uses } from '../../replica/context.ts';
import type { NetworkStanding } from './network-standing.ts';
import { RETRY_MS } from './seed-wait.ts';

type Context = Uses<'clock' | 'life' | 'membership' | 'warn'>;

/** This node's wait to become ready on one network. The flags say which of the one-time warnings are still to come. */
interface Wait {
  readonly since: number;
  mayNameLocalProcess: boolean;
  mayExplainCall: boolean;
  mayExplainRefusal: boolean;
  timer?: Timer;
}

const LOCAL_PROCESS_AFTER_MS = 3_000;
const EXPLAIN_AFTER_MS = 10_000;

/**
 * Raises `WARN_JOINING`, which says why a member is still joining a network:
 *
 * - once after 3 s, if it has no seeds, and waits for a process on this host;
 * - once after 10 s, if `joinCluster()` waits for it, or `joinNetwork()` does although its first sync has ended;
 * - after 10 s and then every minute, if it waits for its seeds;
 * - once after 10 s, if its key or label is rejected.
 */
export class JoiningWarnings {
  readonly #context: Context;
  readonly #standingOf: (network: string) => NetworkStanding | undefined;
  readonly #waits = new Map<string, Wait>();

  constructor(context: Context, standingOf: (network: string) => NetworkStanding | undefined) {
    this.#context = context;
    this.#standingOf = standingOf;
  }

  /**
   * Checks every second whether a warning is due, until this node is ready on the network. `joinCluster()` calls this
   * before it has joined the network, so there may be no standing yet.
   *
   * `isCalledFor` says that one of those calls waits for this network.
   */
  watch(network: string, { isCalledFor = false }: { isCalledFor?: boolean } = {}): void {
    const since = this.#context.clock.now();
    const wait = this.#waits.get(network) ?? {
      since,
      mayNameLocalProcess: true,
      mayExplainCall: false,
      mayExplainRefusal: true,
    };
    wait.mayExplainCall ||= isCalledFor;
    this.#waits.set(network, wait);
    this.#lookLater(network, wait);
  }

  end(network: string): void {
    this.#waits.get(network)?.timer?.cancel();
    this.#waits.delete(network);
  }

  #lookLater(network: string, wait: Wait): void {
    wait.timer?.cancel();
    wait.timer = this.#context.life.after(RETRY_MS, () => this.#look(network, wait));
  }

  #look(network: string, wait: Wait): void {
    const { clock, membership, warn } = this.#context;
    const standing = this.#standingOf(network);
    if (standing !== undefined && standing.value !== 'joining') return this.end(network);
    this.#lookLater(network, wait);
    const waitedMs = Math.round(clock.now() - wait.since);
    if (standing === undefined || waitedMs < LOCAL_PROCESS_AFTER_MS) return;
    const searchedMs = membership.readiness.searchedMs();
    if (wait.mayNameLocalProcess && searchedMs === null) {
      const worker = standing.blockers.find(isAboutLocalProcess);
      wait.mayNameLocalProcess = worker === undefined;
      if (worker !== undefined) warn.stillJoining(network, `${worker.text}; ${worker.cure}`);
    }
    const { cause, reason } = standing;
    // `db.join()` may already have waited for a silent seed.
    const isMute = cause === 'seeds' && standing.blockers.some(({ kind }) => kind === 'silentHost');
    if (reason === null || Math.max(waitedMs, isMute ? (searchedMs ?? 0) : 0) < EXPLAIN_AFTER_MS)
      return;
    const isNewRefusal = cause === 'refused' && wait.mayExplainRefusal;
    if (cause === 'seeds') warn.stillJoining(network, reason);
    else if (wait.mayExplainCall || isNewRefusal) warn.stillJoiningNow(network, reason);
    wait.mayExplainCall = false;
    wait.mayExplainRefusal &&= !isNewRefusal;
  }
}

/** Without seeds, all silent processes are on this host. */
function isAboutLocalProcess(blocker: BootstrapBlocker): boolean {
  if (blocker.kind === 'silentProcess') return blocker.isConfirmed;
  return blocker.kind === 'rejected' && blocker.by === 'localProcess';
}
