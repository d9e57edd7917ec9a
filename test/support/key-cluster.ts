import assert from 'node:assert/strict';

import type { RingKey } from '../../src/codec/index.ts';
import { isKeyMessage } from '../../src/codec/index.ts';
import type { MemberlistDelegates, MemberlistOptions } from '../../src/memberlist/index.ts';
import type { KeyMessage } from '../../src/cluster/key-state/key-message.ts';
import { silentLogger } from '../../src/runtime/index.ts';
import type { MemoryFiles } from '../../src/simulator/index.ts';
import type { MemberNode } from '../../testkit/memberlists.ts';
import { MemberCluster } from '../../testkit/memberlists.ts';
import { Wiretap } from '../../testkit/peers/wiretap.ts';
import { NEW, OLD, R1, R2 } from './key-events.ts';

export const KEY_FILE = '/etc/keys';

/** A member, with the warnings that it has raised and the lines that it has logged. */
export interface KeyNode extends MemberNode {
  readonly warnings: string[];
  readonly logged: string[];
}

export interface KeyNodeOptions {
  readonly encryption?: MemberlistOptions['encryption'];
  readonly delegates?: MemberlistDelegates;
  /** A disk. The member keeps its keys there, in `KEY_FILE`. */
  readonly files?: MemoryFiles;
  /** The member joins this one. */
  readonly seed?: MemberNode;
}

/** A key datagram between two hosts. */
export interface KeyDatagram {
  readonly from: string;
  readonly to: string;
  readonly kind: KeyMessage['kind'];
}

/** A cluster in virtual time that records its key datagrams, and can lose them while all other traffic arrives. */
export class KeyCluster extends MemberCluster {
  /** Returns true for a key datagram that must be lost. */
  loses: (datagram: KeyDatagram) => boolean = () => false;
  /** What every member believes of its peers. */
  canRotate = true;
  #sent: KeyDatagram[] = [];
  /** The latest datagram, and when it was sent. */
  #latest: (KeyDatagram & { readonly at: number }) | undefined;
  readonly #tap = new Wiretap();

  constructor() {
    super({ tellsStalls: true });
    for (const { bytes } of [OLD, NEW, R1, R2]) this.#tap.learn(bytes);
    this.network.dropPacket = (from, to, bytes) => {
      if (!isKeyMessage(bytes)) return false;
      const datagram = { from: from.host, to: to.host, kind: this.#kindOf(bytes) };
      this.#sent.push(datagram);
      this.#latest = { ...datagram, at: this.clock.now() };
      return this.loses(datagram);
    };
  }

  override async spawn(...args: Parameters<MemberCluster['spawn']>): Promise<MemberNode> {
    const node = await super.spawn(...args);
    this.#tap.spyOn(node.runtime);
    this.#loseOnStreams(node);
    return node;
  }

  async start(keys: readonly RingKey[], options: KeyNodeOptions = {}): Promise<KeyNode> {
    const { files, seed } = options;
    const [warnings, logged]: [string[], string[]] = [[], []];
    const log = (_: unknown, line: string): void => void logged.push(line);
    const encryption = {
      ...(keys.length > 0 && { keys: keys.map(({ bytes }) => bytes) }),
      ...(files && { keyFile: KEY_FILE }),
      ...options.encryption,
    };
    const delegates = { user: { followsKeyRotation: () => this.canRotate }, ...options.delegates };
    const node = await this.spawn(
      { encryption, logger: { ...silentLogger, info: log, warn: log, error: log } },
      { delegates, ...(files && { files }) },
    );
    node.member.on('warning', ({ code, fields, message }) => {
      const reason = code === 'WARN_KEY_ROTATION' ? ` (${String(fields['reason'])})` : '';
      warnings.push(`${code}${reason} ${message}`);
    });
    if (seed !== undefined) await this.settle(node.member.join([seed.host]));
    return { ...node, warnings, logged };
  }

  /** Starts three members that know each other. */
  async trio(keys: readonly RingKey[]): Promise<[KeyNode, KeyNode, KeyNode]> {
    const seed = await this.start(keys);
    const [b, c] = [await this.start(keys, { seed }), await this.start(keys, { seed })];
    this.runFor(1000);
    this.forgetSent();
    return [seed, b, c];
  }

  /** The key datagrams with these fields, including lost ones. */
  sent(fields: Partial<KeyDatagram> = {}): KeyDatagram[] {
    const wanted = Object.entries(fields) as [keyof KeyDatagram, string][];
    return this.#sent.filter((each) => wanted.every(([name, value]) => each[name] === value));
  }

  forgetSent(): void {
    this.#sent = [];
  }

  /**
   * Applies `loses` to the streams that repeat an ask or a step, each of which follows its packet at once. One that loses
   * its message, or would lose the answer, carries nothing.
   */
  #loseOnStreams({ host, runtime: { transport } }: MemberNode): void {
    const dial = transport.dial.bind(transport);
    transport.dial = (to, handlers) => {
      const connection = dial(to, handlers);
      const write = connection.write.bind(connection);
      const sent = this.#latest;
      const isRepeat = sent?.at === this.clock.now() && sent.from === host && sent.to === to.host;
      const isLost = (bytes: Uint8Array): boolean =>
        isRepeat &&
        isKeyMessage(bytes) &&
        (this.loses(sent) || this.loses({ from: to.host, to: host, kind: 'answer' }));
      connection.write = (bytes) => isLost(bytes) || write(bytes);
      return connection;
    };
  }

  #kindOf(datagram: Uint8Array): KeyDatagram['kind'] {
    const message = this.#tap.hear(datagram);
    assert.ok(message !== null, 'a key datagram is sealed with a key that the test does not know');
    return message.kind;
  }
}

/** The fingerprints of a member's keyring, the primary key first. */
export function ringOf({ member }: MemberNode): string[] {
  return member.keyring.list().map(({ fingerprint }) => fingerprint);
}

export function assertRing(node: MemberNode, ...keys: RingKey[]): void {
  assert.deepEqual(
    ringOf(node),
    keys.map(({ fingerprint }) => fingerprint),
    node.member.name,
  );
}

/** How many of a member's warnings or log lines match. */
export function countOf(lines: readonly string[], pattern: RegExp): number {
  return lines.filter((line) => pattern.test(line)).length;
}

/** The text of a key file as an operator writes it. */
export function listOf(...keys: RingKey[]): string {
  return keys.map(({ bytes }) => Buffer.from(bytes).toString('hex')).join();
}

/** A key file without its opening comments. */
export function withoutPreface(text: string): string {
  return text.replaceAll('\r', '').replace(/^# .*\n/gm, '');
}
