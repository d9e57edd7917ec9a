import type { Uses } from '../../replica/context.ts';
import { isReady, keeperOrigin } from '../../replica/copy-state.ts';
import { OTHER_NETWORKS } from '../../replica/file-marks.ts';
import type { FailedHolder } from '../../replica/peers/failure-reports.ts';
import { otherHolders } from '../../replica/peers/sharing.ts';
import { sizeOf } from '../lasting.ts';
import { outnumberingHolders } from '../readiness/kept-copies.ts';

type Context = Uses<
  'attachments' | 'life' | 'localName' | 'membership' | 'nodes' | 'options' | 'replica' | 'store'
>;

/** Changes within this time are counted together, because a count looks at all holders. */
const DELAY_MS = 50;
/** That of the networks which this node lacks looks at all attachments. */
const OTHERS_DELAY_MS = 1_000;

/**
 * Counts the other tables files that save each network, for the marks in this node's own (`replica/file-marks.ts`). A
 * node that may be cut off, or has been away, does not conclude that it has the last one.
 */
export class OtherFiles {
  readonly #state: Context;
  readonly #due = new Set<string>();
  /** The networks whose count includes silent holders. Nothing announces that those have ended. */
  readonly #withSilent = new Set<string>();
  readonly #checked = new WeakSet<object>();
  #areOthersDue = false;

  constructor(state: Context) {
    this.#state = state;
  }

  /**
   * Call this when this node begins to hold a network's entries. Those are saved at once, and must not pass for the latest
   * without their mark. A first entry that comes during a stop is from a holder that goes on.
   */
  began(network: string): void {
    if (this.#state.options.file === null) return;
    const holders = otherHolders(this.#state, network);
    if (this.#state.life.hasLeft) this.stop(network, holders);
    else this.#count(network, holders);
  }

  /** Call this when a network's holders or lasting entries have changed. */
  changed(network: string): void {
    const { life, options } = this.#state;
    if (options.file === null || this.#due.has(network) || this.#due.add(network).size > 1) return;
    life.after(DELAY_MS, () => {
      for (const it of life.hasLeft ? [] : this.#due)
        this.#count(it, otherHolders(this.#state, it));
      this.#due.clear();
    });
  }

  /** Call this when the holders of any network have changed. */
  othersChanged(): void {
    const { life, options } = this.#state;
    if (options.file === null || this.#areOthersDue) return;
    this.#areOthersDue = true;
    life.after(OTHERS_DELAY_MS, () => {
      this.#areOthersDue = false;
      if (!life.hasLeft) this.#countOthers();
    });
  }

  tick(): void {
    for (const network of this.#withSilent) this.changed(network);
  }

  /** Call this when this node ends. @param staying - the other holders that do not */
  stop(network: string, staying: readonly string[]): void {
    if (staying.some((it) => this.#saves(network, it)))
      this.#state.replica.fileMarks.setDoubt(network, 'old');
    else this.#count(network, []);
  }

  #count(network: string, holders: readonly string[]): void {
    const { attachments, replica } = this.#state;
    const own = attachments.held(network);
    this.#withSilent.delete(network);
    if (own === undefined) return;
    if (sizeOf(this.#state, network).entries === 0 && own.holdsLasting !== true)
      return replica.fileMarks.setOtherFiles(network, 0);
    const silent = outnumberingHolders(this.#state, network).filter((it) => it.saves);
    if (silent.length > 0) this.#withSilent.add(network);
    for (const holder of silent) this.#checkPort(holder);
    // A keeper saves its copy as soon as it has one. Until then, its file may know nothing of the network.
    const hasCopy = (it: string): boolean => attachments.peer(it, network)?.keeps !== 'fetching';
    const count =
      silent.length + holders.filter((it) => this.#saves(network, it) && hasCopy(it)).length;
    const isSure = isReady(own.copy) && own.copy.name !== 'unwitnessed';
    if (isSure || count > 0) replica.fileMarks.setOtherFiles(network, count);
  }

  /**
   * After a power cut, this node must not start a network empty that others have in their files. Each is in two, so one
   * file that is missing hides none.
   */
  #countOthers(): void {
    const { attachments, membership, replica } = this.#state;
    const { fileMarks } = replica;
    if (membership.readiness.isAmongStrangers()) return;
    const savers = this.#countSavers((it) => attachments.held(it) === undefined);
    fileMarks.setOtherFiles(OTHER_NETWORKS, savers > 1 ? savers : 0);
    const before = fileMarks.doubtOf(OTHER_NETWORKS);
    // A host whose file is back may have asked this node to keep its networks.
    const wasLacked = (it: string): boolean =>
      attachments.held(it) === undefined || keeperOrigin(attachments.copyOf(it))?.kind === 'asked';
    if (typeof before === 'number' && before - this.#countSavers(wasLacked) <= 1)
      fileMarks.setDoubt(OTHER_NETWORKS, 0);
  }

  /** The number of other files that save any of some networks. */
  #countSavers(isOneOf: (network: string) => boolean): number {
    const { attachments, nodes, replica } = this.#state;
    const counts = (peer: string, network: string): boolean =>
      attachments.peer(peer, network)?.holdsLasting === true &&
      this.#saves(network, peer) &&
      isOneOf(network);
    const savers = new Set(
      attachments
        .peers()
        .filter(
          (peer) =>
            nodes.isActive(peer) && attachments.networksOf(peer).some((it) => counts(peer, it)),
        ),
    );
    for (const { holder, network } of replica.failureReports.idleHolders())
      if (counts(holder, network)) savers.add(holder);
    return savers.size;
  }

  /** A holder whose port is closed has crashed before this node, and no longer outnumbers it. */
  #checkPort(holder: FailedHolder): void {
    if (this.#checked.has(holder.failure)) return;
    this.#checked.add(holder.failure);
    this.#state.membership.readiness.checkPort(holder, () => this.tick());
  }

  #saves(network: string, holder: string): boolean {
    const { attachments, replica } = this.#state;
    return holder !== replica.lockHolder && attachments.peer(holder, network)?.file === 'own';
  }
}
