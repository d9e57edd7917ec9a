import type { Keyring } from '../../codec/index.ts';
import type { Timer } from '../../runtime/index.ts';
import { concernOf } from '../config/own-address.ts';
import type { MemberContext } from '../member-context.ts';

/**
 * Warns at startup, and then hourly, if encryption is not enforced on a public address.
 *
 * `verifyIncoming` and `verifyOutgoing` are turned off while migrating a cluster to encryption, and are
 * easily left off. The configured keys then make the cluster look secure.
 */
export class EncryptionCheck {
  readonly #context: MemberContext;
  readonly #keyring: Keyring;
  #timer: Timer | null = null;

  constructor(context: MemberContext, keyring: Keyring) {
    this.#context = context;
    this.#keyring = keyring;
  }

  /** Runs the check. Called at startup and after an address change. */
  run(): void {
    this.stop();
    const { warn, local, ports } = this.#context;
    const { host } = local.address;
    const fault = concernOf(host) === 'public' ? this.#findFault() : null;
    if (fault === null) return;
    warn.unencrypted(host, fault);
    this.#timer = ports.clock.schedule(REPEAT_MS, () => {
      this.run();
    });
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = null;
  }

  #findFault(): 'keys' | 'verifyOutgoing' | 'verifyIncoming' | null {
    const { verifyIncoming, verifyOutgoing } = this.#context.config.encryption;
    if (!this.#keyring.isEnabled) return 'keys';
    if (!verifyOutgoing) return 'verifyOutgoing';
    return verifyIncoming ? null : 'verifyIncoming';
  }
}

const REPEAT_MS = 3_600_000;
