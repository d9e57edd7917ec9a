import { readFileSync } from 'node:fs';

import { Child } from '../../testkit/child.ts';
import { UsageError } from '../../testkit/report/command.ts';

const LIMIT_MS = 20_000;

/**
 * A network namespace that has only a loopback interface. Its processes can use fixed ports and reach nothing outside,
 * and the kernel counts their traffic apart from all other.
 */
export class Loopback {
  readonly #holder: Child;

  private constructor(holder: Child) {
    this.#holder = holder;
  }

  /** @throws UsageError if the system gives us no namespace */
  static async open(): Promise<Loopback> {
    const script = 'ip link set lo up && echo up >&2 && exec cat';
    const command = ['unshare', '--map-root-user', '--net', 'sh', '-c', script];
    // `cat` ends with its input, and so with this process.
    const holder = new Child(command, { messages: 'lines' });
    try {
      await holder.prints(/^up$/m, LIMIT_MS);
    } catch (cause) {
      const needs = 'Linux, unshare, nsenter, ip, and root or user namespaces';
      throw new UsageError(
        `each side gets a network namespace, which needs ${needs}: ${holder.tail()}`,
        { cause },
      );
    }
    return new Loopback(holder);
  }

  /** The command that runs the rest of its arguments in the namespace. */
  get launcher(): string[] {
    return [
      'nsenter',
      '--target',
      `${this.#holder.pid}`,
      '--user',
      '--net',
      '--preserve-credentials',
    ];
  }

  /** What has been sent so far. Bytes include the headers of IP, UDP and TCP. */
  sent(): { readonly bytes: number; readonly packets: number } {
    const devices = readFileSync(`/proc/${this.#holder.pid}/net/dev`, 'utf8');
    const [, bytes, packets] = /\blo:\s*(\d+)\s+(\d+)/.exec(devices) ?? [];
    return { bytes: Number(bytes), packets: Number(packets) };
  }

  close(): void {
    this.#holder.kill();
  }
}
