import { once } from 'node:events';
import type { Socket } from 'node:net';
import { connect } from 'node:net';

/** A minimal Redis client for pub/sub. It pipelines commands and batches those of one event loop turn. */

interface Waiter {
  readonly resolve: (value: number) => void;
  readonly reject: (error: Error) => void;
}

/** One connection to a Redis server. */
export class RespClient {
  readonly #socket: Socket;
  /** Publishes that wait for their answer, in order. */
  readonly #waiters: Waiter[] = [];
  #onMessage: ((message: Buffer) => void) | null = null;
  #rest: Buffer = Buffer.alloc(0);
  #isCorked = false;

  private constructor(socket: Socket) {
    this.#socket = socket;
    socket.on('data', (bytes) => {
      this.#read(bytes);
    });
  }

  static async connect(port: number): Promise<RespClient> {
    const socket = connect({ host: '127.0.0.1', port, noDelay: true });
    await once(socket, 'connect');
    return new RespClient(socket);
  }

  /** @returns how many subscribers received it */
  async publish(channel: string, message: Buffer): Promise<number> {
    if (!this.#isCorked) {
      this.#isCorked = true;
      this.#socket.cork();
      setImmediate(() => {
        this.#isCorked = false;
        this.#socket.uncork();
      });
    }
    const head = `*3\r\n$7\r\nPUBLISH\r\n$${channel.length}\r\n${channel}\r\n$${message.length}\r\n`;
    this.#socket.write(head, 'latin1');
    this.#socket.write(message);
    this.#socket.write('\r\n', 'latin1');
    return new Promise((resolve, reject) => this.#waiters.push({ resolve, reject }));
  }

  /** Subscribes to a channel. The connection cannot publish afterwards. */
  subscribe(channel: string, onMessage: (message: Buffer) => void): void {
    this.#onMessage = onMessage;
    this.#socket.write(`*2\r\n$9\r\nSUBSCRIBE\r\n$${channel.length}\r\n${channel}\r\n`);
  }

  #read(bytes: Buffer): void {
    const buffer = this.#rest.length === 0 ? bytes : Buffer.concat([this.#rest, bytes]);
    let at = 0;
    for (;;) {
      const end = this.#onMessage === null ? this.#answer(buffer, at) : this.#push(buffer, at);
      if (end === null) break;
      at = end;
    }
    this.#rest = buffer.subarray(at);
  }

  /** Parses an integer or error reply. @returns its end offset, or null if it is incomplete */
  #answer(buffer: Buffer, at: number): number | null {
    const end = buffer.indexOf('\r\n', at);
    if (end < 0) return null;
    const text = buffer.toString('latin1', at, end);
    const waiter = this.#waiters.shift();
    if (text.startsWith(':')) waiter?.resolve(Number(text.slice(1)));
    else waiter?.reject(new Error(text));
    return end + 2;
  }

  /** Parses a three-element array: kind, channel, and the message or subscription count. */
  #push(buffer: Buffer, start: number): number | null {
    let at = buffer.indexOf('\r\n', start) + 2;
    if (at < 2) return null;
    for (let item = 0; item < 3; item += 1) {
      const lineEnd = buffer.indexOf('\r\n', at);
      if (lineEnd < 0) return null;
      if (buffer[at] === COLON) return lineEnd + 2;
      const length = Number(buffer.toString('latin1', at + 1, lineEnd));
      const end = lineEnd + 2 + length;
      if (end + 2 > buffer.length) return null;
      if (item === 2) this.#onMessage?.(buffer.subarray(lineEnd + 2, end));
      at = end + 2;
    }
    return at;
  }
}

const COLON = 0x3a;
