import type { Address } from '../../../runtime/index.ts';
import { sameAddress, sample } from '../../../runtime/index.ts';
import { isLatest, isWhole } from '../../replica/copy-state.ts';
import type { OwnAttachment } from '../../replica/peers/attachments.ts';
import { isOfMember } from '../../replica/peers/attachments.ts';
import type { FailedHolder } from '../../replica/peers/failure-reports.ts';
import type { JoinResult } from '../../replication/index.ts';
import { isNeedless } from '../../replication/index.ts';
import type { LocalCopy } from './local-copy.ts';
import type { TablesEvidence } from './obstacles.ts';
import type { OldFiles } from './old-files.ts';
import type { StandingParts } from './standing-parts.ts';
import { readySourcesOf, sourcesOf } from './standing-parts.ts';

/** Whose tables make a joining node ready. */
export type Need =
  | { readonly name: 'anyReadyMember' }
  /** This node had started the network, and has met this member of an older cluster since. */
  | { readonly name: 'olderMember'; readonly member: string }
  | { readonly name: 'met' };

type Request =
  | { readonly name: 'idle' }
  | { readonly name: 'running'; readonly member: string }
  /** The last one has failed, so the next waits for a retry. */
  | { readonly name: 'backedOff' };

/** Gets a joining node the tables of the members that it can reach. One instance serves one wait. */
export class TableFetch {
  /** Whether a ready member has sent its tables, and not only a keeper. */
  isFromMember = false;
  readonly #parts: StandingParts;
  readonly #own: OwnAttachment;
  readonly #copy: LocalCopy;
  readonly #oldFiles: OldFiles;
  #need: Need;
  #request: Request = { name: 'idle' };
  /** The members that this node has asked for their tables, whether or not they sent them. */
  readonly #asked = new Set<string>();
  /** Those whose latest request has failed. */
  readonly #unreached = new Set<string>();
  /** The silent holders that this node has waited for, with their addresses. */
  readonly #awaitedHolders = new Map<string, Address>();
  /** Whether a hand-over may have given entries to a member since this node asked it. */
  #followsHandOver = false;
  /** Whether a member has had the tables since this node last asked all nodes. It may have passed them on since. */
  #hasSeenHolder = false;

  constructor(
    parts: StandingParts,
    own: OwnAttachment,
    copy: LocalCopy,
    oldFiles: OldFiles,
    need: Need,
  ) {
    this.#parts = parts;
    this.#own = own;
    this.#copy = copy;
    this.#oldFiles = oldFiles;
    this.#need = need;
    this.noteHolders();
  }

  get hasReadyTables(): boolean {
    return this.#need.name === 'met';
  }

  /** @param lacksTables - see `NetworkStanding.lacksTables` */
  evidence(lacksTables: boolean): TablesEvidence {
    const { state } = this.#parts;
    const { isSynced, network } = this.#own;
    return {
      nameHolder: state.membership.identity.nameHolder(),
      shutOut: state.membership.readiness.shutOut(),
      isSynced,
      hasReadyTables: this.hasReadyTables,
      sources: this.#request.name === 'running' ? [this.#request.member] : this.readyMembers(),
      handOverSender: this.#handOverSender(),
      returningMember: this.#returningMember(),
      lacksTables,
      isSyncing: this.#parts.isSyncing(network),
      unasked: sourcesOf(state, network).filter((member) => !this.#asked.has(member)),
      askedCount: this.#asked.size,
    };
  }

  /** The members whose tables would make this one ready. */
  readyMembers(): readonly string[] {
    const ready = readySourcesOf(this.#parts.state, this.#own.network).filter(
      (it) => this.#oldFiles.trusts(it) && !isNeedless(this.#parts.state, this.#own.network, it),
    );
    const need = this.#need;
    return need.name === 'olderMember' && ready.includes(need.member) ? [need.member] : ready;
  }

  /** Records the result of a sync with all members. */
  synced({ asked, readySources, silent }: JoinResult): void {
    for (const member of asked) this.#asked.add(member);
    for (const member of silent) this.#unreached.add(member);
    for (const member of asked) if (!silent.includes(member)) this.#gotTables(member);
    for (const member of readySources) this.#gotReadyTables(member);
  }

  /** Forgets that a ready member has sent its tables. */
  restart(): void {
    this.#need = { name: 'anyReadyMember' };
    this.isFromMember = false;
  }

  /** Notes that a member which has left the network has begun or finished its hand-over. */
  heardOfHandOver(): void {
    this.#followsHandOver = true;
  }

  /** Notes that this node was handed a whole and current copy. That is all that a keeper could send. */
  heardOfCompletion(): void {
    const { attachments } = this.#parts.state;
    const sources = this.readyMembers();
    if (sources.every((it) => attachments.isKeeper(this.#own.network, it)))
      for (const keeper of sources) this.#gotReadyTables(keeper);
  }

  /** Notes whether some member in reach has the tables now. */
  noteHolders(): void {
    const hasSender = this.#handOverSender() !== undefined;
    this.#followsHandOver ||= hasSender;
    this.#hasSeenHolder ||= hasSender || this.readyMembers().length > 0;
  }

  /** Notes that a host which is down may have the tables. It tells of them only a moment after its return. */
  noteAbsentFile(): void {
    this.#hasSeenHolder = true;
  }

  noteSilentHolders(holders: readonly FailedHolder[]): void {
    this.#hasSeenHolder ||= holders.length > 0;
    for (const { name, address } of holders) this.#awaitedHolders.set(name, address);
  }

  /**
   * Asks one of some members for its tables, unless a request is running or has just failed.
   *
   * @param done - gets the member if it has sent them
   */
  request(sources: readonly string[], done: (sender: string | null) => void): void {
    const { bulkSync, state } = this.#parts;
    const { network } = this.#own;
    if (this.#request.name !== 'idle' || this.#parts.isSyncing(network)) return;
    const others = sources.filter((it) => !this.#unreached.has(it));
    const [member] = sample(state.random, others.length > 0 ? others : sources, 1) as [string];
    const wasReady = state.attachments.isReady(network, member);
    this.#request = { name: 'running', member };
    bulkSync.request(member, [network], 'all', (error) => {
      const hasSent = error === null && state.attachments.isHolder(network, member);
      this.#request = { name: hasSent ? 'idle' : 'backedOff' };
      this.#asked.add(member);
      if (error === null) this.#unreached.delete(member);
      else this.#unreached.add(member);
      if (hasSent) this.#own.hasMetPeers = true;
      if (hasSent) this.#gotTables(member);
      // Check again that the member is ready. Its answer includes its attachment, which may show that it is still
      // joining.
      if (hasSent && wasReady && state.attachments.isReady(network, member))
        this.#gotReadyTables(member);
      done(hasSent ? member : null);
    });
  }

  /** Call once a second. */
  retry(): void {
    if (this.#request.name === 'backedOff') this.#request = { name: 'idle' };
    if (!this.hasReadyTables) this.#parts.goBetweens.review(this.#own, this.readyMembers());
    // This node may have missed the end of the hand-over, or its sender this node's join.
    const sender = this.#handOverSender();
    if (sender !== undefined && sender !== this.#parts.state.localName) this.#parts.ask(sender);
  }

  /**
   * A holder that has gone may have passed the tables to a node of which this one has not heard. So this node asks all
   * nodes once more before it starts the network. @returns whether it does
   */
  asksAgainBeforeStart(): boolean {
    const isServed = isWhole(this.#own.copy) && isLatest(this.#own.copy);
    if (!this.#hasSeenHolder || isServed) return false;
    this.#hasSeenHolder = false;
    this.#parts.syncAgain(this.#own.network);
    return true;
  }

  /** Another joiner may have been given the entries. A sync that is still running may have asked it too early. */
  askAgainAfterHandOver(): void {
    const { isSynced, network } = this.#own;
    if (!this.#followsHandOver || this.#handOverSender() !== undefined) return;
    if (!isSynced || this.#request.name === 'running' || this.#parts.isSyncing(network)) return;
    this.#followsHandOver = false;
    this.#asked.clear();
  }

  #gotTables(member: string): void {
    if (
      this.#parts.state.attachments.peer(member, this.#own.network)?.keeps === 'old' &&
      !isLatest(this.#own.copy)
    )
      this.#copy.received(true);
  }

  #gotReadyTables(member: string): void {
    this.#oldFiles.noteHolders();
    if (!this.#oldFiles.trusts(member)) return;
    const need = this.#need;
    const awaitsAnother =
      need.name === 'olderMember' &&
      need.member !== member &&
      this.#parts.state.attachments.isReady(this.#own.network, need.member);
    if (!awaitsAnother) this.#need = { name: 'met' };
    this.isFromMember ||= isOfMember(this.#parts.state.attachments.peer(member, this.#own.network));
    this.#copy.received();
  }

  /**
   * Finds a member that keeps the network's lasting entries, or is still handing them over. That may be this node
   * before its join. If it became ready now, the recipient would take its empty tables for the network's.
   */
  #handOverSender(): string | undefined {
    const { attachments, localName, nodes } = this.#parts.state;
    if (this.#own.isHandingOver) return localName;
    // A keeper never finishes with a member that has no room for its entries.
    if (this.#own.hasRefusedWrites === true) return undefined;
    for (const [member] of attachments.handingOver(this.#own.network))
      if (nodes.isActive(member)) return member;
    return undefined;
  }

  /**
   * Finds a silent holder that is back, or a successor at its address, which has not yet said which networks it is on.
   * It may have the tables.
   */
  #returningMember(): string | undefined {
    if (this.#awaitedHolders.size === 0) return undefined;
    const addresses = [...this.#awaitedHolders.values()];
    return this.#parts.mayBeOn(this.#own.network).find((name) => {
      const address = this.#parts.state.nodes.get(name)?.address;
      const isSuccessor = address !== undefined && addresses.some((it) => sameAddress(it, address));
      return isSuccessor || this.#awaitedHolders.has(name);
    });
  }
}
