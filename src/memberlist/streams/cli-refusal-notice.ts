import type { Address } from '../../runtime/index.ts';
import { formatAddress, utf8 } from '../../runtime/index.ts';
import type { Uses } from '../member-context.ts';

/*
 * A member cannot tell a node with the wrong key, which is a fault of the cluster, from an operator who forgot the key,
 * which is no fault. So the command line tells a member that the refused requests were its own, in a stream of fixed
 * bytes that needs no key or label. Anybody can send it, but it only hides the warnings about the sender's own host
 * from the command `status`. The refusals stay in the log and the counters.
 */

const REFUSAL_NOTICE = utf8('networkdb: the refused requests came from the command line\n');

/** Whether the first bytes of a stream are the refusal notice. */
export function isRefusalNotice(bytes: Uint8Array): boolean {
  return (
    bytes.length === REFUSAL_NOTICE.length && bytes.every((byte, at) => byte === REFUSAL_NOTICE[at])
  );
}

/** Sends the refusal notice, and resolves when the other side has closed the stream or a second has passed. */
export async function sendRefusalNotice({ ports }: Uses<'ports'>, to: Address): Promise<void> {
  return new Promise((resolve) => {
    const timer = ports.clock.schedule(LIMIT_MS, () => connection.destroy());
    const connection = ports.transport.dial(to, {
      onData: () => undefined,
      onClose: () => {
        timer.cancel();
        resolve();
      },
    });
    connection.write(REFUSAL_NOTICE);
    connection.end();
  });
}

/**
 * Sends the refusal notice to each member that has refused a command's key. No notice is needed if the command then
 * fetched a rotated key from that member.
 */
export class RefusalNotices {
  readonly #context: Uses<'ports'>;
  readonly #owed = new Map<string, Address>();
  readonly #sending = new Set<Promise<void>>();

  constructor(context: Uses<'ports'>) {
    this.#context = context;
  }

  refused(by: Address): void {
    this.#owed.set(formatAddress(by), by);
  }

  /**
   * Sends a member the notice that it is owed, if any. Call it when the command has finished asking that member for its
   * key.
   *
   * @param isRoutine - whether the command only had to fetch a rotated key. The member then raised no warning, and
   * needs no notice
   */
  settle(at: Address, isRoutine: boolean): void {
    if (!this.#owed.delete(formatAddress(at)) || isRoutine) return;
    const sent = sendRefusalNotice(this.#context, at).then(() => void this.#sending.delete(sent));
    this.#sending.add(sent);
  }

  /** Sends the remaining notices, and waits until all are sent. */
  async finish(): Promise<void> {
    for (const at of this.#owed.values()) this.settle(at, false);
    await Promise.all(this.#sending);
  }
}

const LIMIT_MS = 1_000;
