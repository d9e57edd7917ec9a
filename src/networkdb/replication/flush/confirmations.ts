import type { Timer } from '../../../runtime/index.ts';
import { compares } from '../../older/index.ts';
import type { Uses } from '../../replica/context.ts';
import type { StoredEntry } from '../../store/entry.ts';
import { isLasting, networkOf } from '../../store/spaces.ts';
import type { Router } from '../router.ts';
import type { TableComparison } from '../repair/compare/comparison.ts';
import { Audit } from '../outboxes/audit.ts';
import type { AuditRecord, Verdict } from '../outboxes/evidence.ts';
import type { Outbox } from '../outboxes/outbox.ts';
import type { Outboxes } from '../outboxes/outboxes.ts';
import type { OnReceipt } from '../outboxes/table-lane.ts';
import { EvictedDeletes } from './evicted-deletes.ts';
import { OwnWrites } from './own-writes.ts';
import type { PollSubject } from './polls.ts';
import { Polls } from './polls.ts';
import type { Stay } from './stays.ts';
import { Stays } from './stays.ts';

/*
 * Finds out which members hold our writes, and sends them what they lack. A member holds a write if it has
 * that write or one that beats it.
 *
 * Over a link, that takes one round trip. This node queues a mark (a request for a receipt) behind the writes in each
 * lane, and the member answers once it has applied them. If the lanes have not carried every write since the last
 * audit (`outboxes/evidence.ts`), a new audit checks the member's entries against ours. A member without a link is
 * polled instead (`polls.ts`). Go and 0.1 cannot confirm and are never asked. Whatever fails is tried again, at growing
 * intervals, until the caller stops the confirmation. A member that may have dropped its tables since it answered is
 * asked again too (`stays.ts`).
 *
 * Lanes, audits and polls all take the writes from the store. Once this node has left the network and dropped
 * them, every member would seem to hold them. So leaving ends the network's confirmations.
 */

type Context = Uses<
  | 'attachments'
  | 'clock'
  | 'countdown'
  | 'counters'
  | 'life'
  | 'localName'
  | 'nodes'
  | 'options'
  | 'pacer'
  | 'replica'
  | 'slices'
  | 'store'
  | 'tableClock'
>;

/** What is confirmed: this node's writes, perhaps only to some tables, or every member's lasting entries. */
export type Scope = { readonly tables?: readonly string[] | undefined } | 'lasting';

/** What a confirmation is to do. */
export interface Task {
  readonly network: string;
  readonly scope: Scope;
  /** The members to ask now. Called before each round. */
  readonly members: () => readonly string[];
  /** Whether the task can do without a member for now. That one gets the latest writes, but no audit. */
  readonly canDoWithout?: (member: string) => boolean;
  /** Called before each round, and after each verdict. It may stop the confirmation. */
  readonly onProgress: () => void;
  /** Called when this node leaves the network, while it still has the entries. The confirmation has stopped. */
  readonly onLeft: () => void;
}

/** A running confirmation. */
export interface Confirmation {
  /**
   * The verdicts, by member. A member that has a verdict is not asked again. The verdict is dropped when the member's
   * stay ends (`stays.ts`).
   */
  readonly verdicts: Pick<ReadonlyMap<string, Exclude<Verdict, 'unknown'>>, 'get' | 'has'>;
  /** The greatest size of the network that a member gave with its verdict, or 0. */
  reportedSize(): number;
  start(): void;
  stop(): void;
}

const MIN_BACKOFF_MS = 25;
const MAX_BACKOFF_MS = 1_000;

/** A member whose link has not opened by then is polled too, because a dial can hang for long. */
const OPENING_MS = 300;

/** Audits of single tables that are remembered per member and network. */
const MAX_PASSED_AUDITS = 256;

/** Runs the confirmations of a node. */
export class Confirmations {
  readonly #state: Context;
  readonly #router: Router;
  readonly #outboxes: Outboxes;
  readonly #comparison: TableComparison;
  readonly #polls = new Set<Polls>();
  readonly #running = new Map<Confirmation, Task>();
  readonly #ownWrites: OwnWrites;
  readonly #stays: Stays;
  readonly #evicted: EvictedDeletes;

  constructor(state: Context, router: Router, comparison: TableComparison) {
    this.#state = state;
    this.#router = router;
    this.#outboxes = router.outboxes;
    this.#comparison = comparison;
    this.#ownWrites = new OwnWrites(state);
    this.#stays = new Stays(state);
    this.#evicted = new EvictedDeletes(comparison);
    state.store.onReplace = (replaced, entry) => {
      this.#ownWrites.replaced(replaced, entry);
      for (const polls of this.#polls) polls.overwritten(replaced);
    };
    state.store.onDrop = (group) => {
      const [network, time] = [networkOf(group.space), this.#ownWrites.latestOverwriteIn(group)];
      if (time > 0 && state.attachments.joined(network) !== undefined)
        this.#evicted.addDeparted(network, time);
    };
    state.replica.onEvicted = (tombstone) => {
      if (this.#ownWrites.includes(tombstone)) this.#evicted.add(tombstone);
    };
  }

  /** Whether a member's version can confirm writes. */
  canConfirm(member: string): boolean {
    return compares(this.#state, member);
  }

  /** Creates a confirmation. It covers the writes that are made before it starts. */
  create(task: Task): Confirmation {
    const { network, scope, members, onProgress } = task;
    const { clock, life } = this.#state;
    const { links } = this.#outboxes;
    const startedAt = clock.now();
    const heard = new WeakMap<Stay, Exclude<Verdict, 'unknown'>>();
    const verdicts: Confirmation['verdicts'] = {
      get: (member) => heard.get(this.#stays.of(network, member)),
      has: (member) => heard.has(this.#stays.of(network, member)),
    };
    const asking = new Set<string>();
    const run: { timer: Timer | null; polls: Polls | null; isOver: boolean } = {
      timer: null,
      polls: null,
      isOver: false,
    };
    let reportedSize = 0;
    let [upTo, startTime] = [0, 0];
    const hear = (stay: Stay, verdict: Verdict): void => {
      if (run.isOver || verdict === 'unknown') return;
      heard.set(stay, verdict);
      onProgress();
    };
    const round = (backoffMs: number): void => {
      onProgress();
      if (run.isOver) return;
      const open = members().filter((name) => !verdicts.has(name) && this.canConfirm(name));
      const isFirst = run.timer === null;
      const latest = isFirst ? this.#router.beforeFlush(network, open) : [];
      const isLate = clock.now() - startedAt >= OPENING_MS;
      for (const member of open) {
        const stay = this.#stays.of(network, member);
        const isLinked = links.isUsable(member);
        if (isLinked && !asking.has(member)) {
          asking.add(member);
          const outbox = this.#outboxes.of(network, member);
          this.#confirm(outbox, task, upTo, (verdict) => {
            asking.delete(member);
            if (verdict === 'holds') reportedSize = Math.max(reportedSize, outbox.fullSize);
            hear(stay, verdict);
          });
        }
        if (isLinked && (!isLate || links.isOpen(member))) continue;
        run.polls ??= this.#startPolls({ network, isHandOver: scope === 'lasting', latest });
        const done = (verdict: Verdict): void => hear(stay, verdict);
        const polled =
          scope === 'lasting'
            ? done
            : this.#evicted.checkAfter('poll', { network, member, stay }, startTime, done);
        run.polls.ask(member, stay, () => polled('holds'));
        // Entries of other writers are not on their way, so the member has to fetch them.
        if (scope === 'lasting' && !isFirst) this.#comparison.handOverTo(member);
      }
      run.timer = life.after(backoffMs, () => round(Math.min(2 * backoffMs, MAX_BACKOFF_MS)));
    };
    const start = (): void => {
      upTo = this.#router.numbers.latest(network);
      startTime = this.#state.tableClock.time;
      this.#running.set(confirmation, task);
      round(MIN_BACKOFF_MS);
    };
    const stop = (): void => {
      this.#running.delete(confirmation);
      run.isOver = true;
      run.timer?.cancel();
      run.polls?.stop();
      if (run.polls !== null) this.#polls.delete(run.polls);
    };
    const confirmation: Confirmation = { verdicts, reportedSize: () => reportedSize, start, stop };
    return confirmation;
  }

  /** Lets the tasks of a network decide again whether they are done. */
  reconsider(network: string): void {
    for (const task of this.#running.values()) if (task.network === network) task.onProgress();
  }

  /** Call this when a member has joined a network anew, or has returned. */
  participantAdded(network: string, member: string): void {
    this.#stays.participantAdded(network, member);
  }

  /** Ends the confirmations of a network. Call this before its entries are dropped. */
  leaveNetwork(network: string): void {
    for (const [confirmation, task] of [...this.#running]) {
      if (task.network !== network) continue;
      confirmation.stop();
      task.onLeft();
    }
    this.#evicted.leaveNetwork(network);
  }

  /** Makes one attempt over a link. @param upTo - the number of the latest write to confirm */
  #confirm(
    outbox: Outbox,
    { scope, canDoWithout }: Task,
    upTo: number,
    done: (verdict: Verdict) => void,
  ): void {
    // The marks vouch only for what is queued ahead of them, so read the evidence now.
    const { evidence } = outbox;
    const lastHole = evidence.lastHole(upTo);
    const tables = scope === 'lasting' ? undefined : scope.tables;
    const lanes = [...outbox.lanes.values()].filter(({ kind, needsMark }) => {
      if (kind.errand !== 'keep' || !needsMark) return false;
      return scope === 'lasting' ? isLasting(kind.space) : (tables?.includes(kind.table) ?? true);
    });
    const marked = collectVerdicts(Math.max(1, lanes.length), (verdict) => {
      if (verdict !== 'holds') return done(verdict);
      if (canDoWithout?.(outbox.member) === true) return done('unknown');
      if (scope === 'lasting') {
        new Audit(this.#state, outbox, { isLastingOnly: true, includes: () => true }, done);
        return;
      }
      const audited = collectVerdicts(tables?.length ?? 1, done);
      const unproven = outbox.evidence === evidence ? lastHole : upTo;
      for (const table of tables ?? [undefined]) this.#audit(outbox, table, unproven, audited);
    });
    const onReceipt: OnReceipt = (receipt) => {
      if (receipt === null || receipt.lacking.length > 0) marked('unknown');
      else marked(receipt.isLeaving ? 'leaving' : 'holds');
    };
    for (const lane of lanes) outbox.mark(lane, onReceipt);
    // Even with nothing to send, the member itself must say that it still is there.
    if (lanes.length === 0) outbox.ping(onReceipt);
  }

  /** Audits our writes to a table or to all, unless an earlier or running audit covers those up to number `upTo`. */
  #audit(
    outbox: Outbox,
    table: string | undefined,
    upTo: number,
    done: (verdict: Verdict) => void,
  ): void {
    const { audits } = outbox.evidence;
    const name = table ?? '';
    const [ofAll, known] = [audits.get(''), audits.get(name)];
    if (ofAll?.waiting === null && ofAll.upTo >= upTo) return done('holds');
    if (known !== undefined && known.upTo >= upTo) {
      return known.waiting === null ? done('holds') : void known.waiting.push(done);
    }
    const waiting = [done];
    const record: AuditRecord = { upTo: this.#router.numbers.latest(outbox.network), waiting };
    audits.set(name, record);
    const { network, member } = outbox;
    const asked = { network, member, stay: this.#stays.of(network, member) };
    const coveredTime = table === undefined ? this.#state.tableClock.time : 0;
    const audited = this.#evicted.checkAfter('audit', asked, coveredTime, (verdict) => {
      if (verdict === 'holds' && audits.size <= MAX_PASSED_AUDITS) record.waiting = null;
      else if (audits.get(name) === record) audits.delete(name);
      for (const each of waiting) each(verdict);
    });
    const includes = (entry: StoredEntry): boolean => this.#ownWrites.includes(entry);
    new Audit(this.#state, outbox, { isLastingOnly: false, table, includes }, audited);
  }

  #startPolls(subject: PollSubject): Polls {
    const polls = new Polls(this.#state, this.#comparison.client, this.#ownWrites, subject);
    this.#polls.add(polls);
    return polls;
  }
}

/** Returns a function that collects `count` verdicts, and then passes on one that is not `holds`, if any. */
function collectVerdicts(
  count: number,
  done: (verdict: Verdict) => void,
): (verdict: Verdict) => void {
  let [left, overall]: [number, Verdict] = [count, 'holds'];
  return (verdict) => {
    if (verdict !== 'holds') overall = verdict;
    left -= 1;
    if (left === 0) done(overall);
  };
}
