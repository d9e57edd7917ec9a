import { createCipheriv, createDecipheriv, createHash } from 'node:crypto';
import { once } from 'node:events';
import type { AddressInfo, Socket } from 'node:net';
import { connect, createServer } from 'node:net';

import { HOST } from './client.ts';

/*
 * The least that processes need to talk without a server: a TCP connection for each pair, and AES-256-GCM on
 * every record. It is a yardstick. Its keys are no secret, and it has no membership, acknowledgements or limits.
 *
 *   record:  length (4) | sealed items | tag (16)
 *   item:    kind (1) | length of the name (1) | length of the text (4) | name | text
 */

const CIPHER = 'aes-256-gcm';
const [LENGTH_BYTES, TAG_BYTES, ITEM_HEAD_BYTES] = [4, 16, 6];
const FULL_BYTES = 65_536;

/** Handles an item of the process with the index `from`. */
export type OnItem = (from: number, kind: number, name: string, text: string) => void;

/** The key and the count of records of one direction. */
class Direction {
  readonly key: Buffer;
  readonly #nonce = Buffer.alloc(12);
  #count = 0;

  constructor(from: number, to: number) {
    this.key = createHash('sha256').update(`${from}>${to}`).digest();
  }

  nextNonce(): Buffer {
    this.#nonce.writeUInt32BE((this.#count += 1));
    return this.#nonce;
  }
}

/** Items that leave in one record. */
export class Batch {
  /** Has room for the largest value of the workloads. */
  readonly #bytes = Buffer.allocUnsafe(2_097_152);
  #end = 0;

  get isFull(): boolean {
    return this.#end >= FULL_BYTES;
  }

  add(kind: number, name: string, text: string): this {
    const [bytes, start] = [this.#bytes, this.#end];
    const nameBytes = bytes.write(name, start + ITEM_HEAD_BYTES, 'latin1');
    const textBytes = bytes.write(text, start + ITEM_HEAD_BYTES + nameBytes);
    bytes[start] = kind;
    bytes[start + 1] = nameBytes;
    bytes.writeUInt32BE(textBytes, start + 2);
    this.#end += ITEM_HEAD_BYTES + nameBytes + textBytes;
    return this;
  }

  /** Empties the batch. @returns a view, valid until the next `add` */
  take(): Buffer {
    const items = this.#bytes.subarray(0, this.#end);
    this.#end = 0;
    return items;
  }
}

/** One process's connections. */
export class Mesh {
  readonly #index: number;
  readonly #onItem: OnItem;
  readonly #peers = new Map<number, { readonly socket: Socket; readonly out: Direction }>();

  constructor(index: number, onItem: OnItem) {
    this.#index = index;
    this.#onItem = onItem;
  }

  /** @returns the port */
  async listen(): Promise<number> {
    const server = createServer({ noDelay: true }, (socket) => {
      socket.once('data', (greeting: Buffer) => {
        this.#adopt(socket, greeting.readUInt8());
        socket.write('!');
      });
    });
    await once(server.listen(0, HOST), 'listening');
    return (server.address() as AddressInfo).port;
  }

  /** Dials the processes with a lower index. @param ports - of all processes */
  async dial(ports: readonly number[]): Promise<void> {
    for (const [peer, port] of ports.slice(0, this.#index).entries()) {
      const socket = connect({ port, host: HOST, noDelay: true });
      socket.write(Uint8Array.of(this.#index));
      await once(socket, 'data');
      this.#adopt(socket, peer);
    }
  }

  sendToAll(items: Buffer): void {
    if (items.length > 0) for (const peer of this.#peers.keys()) this.send(peer, items);
  }

  send(to: number, items: Buffer): void {
    const peer = this.#peers.get(to);
    if (peer === undefined) throw new Error(`no connection to process ${to}`);
    const cipher = createCipheriv(CIPHER, peer.out.key, peer.out.nextNonce());
    const record = Buffer.allocUnsafe(LENGTH_BYTES + items.length + TAG_BYTES);
    record.writeUInt32BE(items.length);
    record.set(cipher.update(items), LENGTH_BYTES);
    cipher.final();
    record.set(cipher.getAuthTag(), LENGTH_BYTES + items.length);
    peer.socket.write(record);
  }

  #adopt(socket: Socket, peer: number): void {
    this.#peers.set(peer, { socket, out: new Direction(this.#index, peer) });
    const inbound = new Direction(peer, this.#index);
    let unread: Buffer = Buffer.alloc(0);
    // The processes of a run end in any order.
    socket.on('error', () => undefined);
    socket.on('data', (chunk: Buffer) => {
      unread = unread.length === 0 ? chunk : Buffer.concat([unread, chunk]);
      while (unread.length >= LENGTH_BYTES) {
        const tagAt = LENGTH_BYTES + unread.readUInt32BE();
        if (unread.length < tagAt + TAG_BYTES) return;
        const decipher = createDecipheriv(CIPHER, inbound.key, inbound.nextNonce());
        const items = decipher.update(unread.subarray(LENGTH_BYTES, tagAt));
        decipher.setAuthTag(unread.subarray(tagAt, tagAt + TAG_BYTES)).final();
        unread = unread.subarray(tagAt + TAG_BYTES);
        this.#read(peer, items);
      }
    });
  }

  #read(from: number, items: Buffer): void {
    for (let start = 0; start < items.length;) {
      const textAt = start + ITEM_HEAD_BYTES + items.readUInt8(start + 1);
      const end = textAt + items.readUInt32BE(start + 2);
      const name = items.toString('latin1', start + ITEM_HEAD_BYTES, textAt);
      this.#onItem(from, items.readUInt8(start), name, items.toString('utf8', textAt, end));
      start = end;
    }
  }
}
