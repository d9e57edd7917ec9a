import type { Uses } from '../../replica/context.ts';
import type { FailedHolder } from '../../replica/peers/failure-reports.ts';
import { otherHolders } from '../../replica/peers/sharing.ts';
import { outnumberingHolders } from '../readiness/kept-copies.ts';
import { sizeOf } from './room.ts';

type Context = Uses<
  'attachments' | 'life' | 'localName' | 'membership' | 'nodes' | 'options' | 'replica' | 'store'
>;

/** Changes within this time are counted together, because a count looks at all holders. */
const DELAY_MS = 50;
const PORT_CHECK_MS = 2_000;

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

  constructor(state: Context) {
    this.#state = state;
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
    if (sizeOf(this.#state, network).entries === 0)
      return replica.fileMarks.setOtherFiles(network, 0);
    const silent = outnumberingHolders(this.#state, network).filter((it) => it.saves);
    if (silent.length > 0) this.#withSilent.add(network);
    for (const holder of silent) this.#checkPort(holder);
    const count = silent.length + holders.filter((it) => this.#saves(network, it)).length;
    const isSure = own.readyAt !== null && own.keeps !== 'unwitnessed';
    if (isSure || count > 0) replica.fileMarks.setOtherFiles(network, count);
  }

  /** A holder whose port is closed has crashed before this node, and no longer outnumbers it. */
  #checkPort(holder: FailedHolder): void {
    if (this.#checked.has(holder.failure)) return;
    this.#checked.add(holder.failure);
    this.#state.membership.readiness.checkPort(holder, PORT_CHECK_MS, () => this.tick());
  }

  #saves(network: string, holder: string): boolean {
    const { attachments, replica } = this.#state;
    return holder !== replica.lockHolder && attachments.peer(holder, network)?.file === 'own';
  }
}
