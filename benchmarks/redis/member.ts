import { NetworkDB } from '../../src/index.ts';
import { RespClient } from './resp.ts';

/**
 * Subscribes to a channel and publishes on command: `member.js ours SEED` or `member.js redis PORT`. It exits with its
 * parent. Each message starts with its number and its publish time.
 */

/** A command from the parent. */
export type Order =
  | { readonly do: 'pace'; readonly count: number; readonly everyMs: number }
  | { readonly do: 'flood'; readonly durationMs: number }
  | { readonly do: 'peers' }
  | { readonly do: 'report' };

/** A message to the parent. */
export interface Told {
  /** Signals readiness. Our other members join this address. */
  readonly address?: string;
  /** The number of messages published, and the start time. */
  readonly published?: { readonly count: number; readonly from: number };
  /** Latency in milliseconds by message number, and the arrival time of the last message. */
  readonly heard?: { readonly delays: readonly number[]; readonly lastAt: number };
  /** Members that it sees. */
  readonly peers?: number;
}

const CHANNEL = 'bench';
const MESSAGE_BYTES = 100;
/** Messages published per event loop turn. */
const WINDOW = 64;
const HOST = '127.0.0.1';

let delays: number[] = [];
let lastAt = 0;
/** Counts visible members. A Redis client has no peers to wait for. */
let countPeers = (): number => Infinity;

const tell = (told: Told): void => {
  process.send?.(told);
};

/** The same clock in all processes of a machine. */
const now = (): number => Number(process.hrtime.bigint()) / 1e6;

function hear(message: Uint8Array): void {
  lastAt = now();
  delays[uint32At(message, 0)] =
    lastAt - uint32At(message, 4) * 2 ** 20 - uint32At(message, 8) / 2 ** 12;
}

/** Avoids a DataView per message, which would cost as much as the message itself. */
function uint32At(bytes: Uint8Array, at: number): number {
  const [a, b] = [bytes[at] as number, bytes[at + 1] as number];
  return (
    ((a << 24) | (b << 16) | ((bytes[at + 2] as number) << 8) | (bytes[at + 3] as number)) >>> 0
  );
}

function messageOf(number: number): Buffer {
  const message = Buffer.alloc(MESSAGE_BYTES);
  const time = now();
  message.writeUInt32BE(number, 0);
  message.writeUInt32BE(Math.floor(time / 2 ** 20), 4);
  message.writeUInt32BE(Math.floor((time % 2 ** 20) * 2 ** 12), 8);
  return message;
}

type Publish = (message: Buffer) => Promise<unknown>;

async function ours(seed: string): Promise<Publish> {
  const keys = [new Uint8Array(32).fill(1)];
  const db = await NetworkDB.create({ bindAddress: HOST, bindPort: 0, encryption: { keys } });
  if (seed !== '') await db.join([seed]);
  const network = await db.joinNetwork('bench');
  const channel = network.channel(CHANNEL);
  void (async () => {
    for await (const { message } of channel.watch()) hear(message);
  })();
  countPeers = () => network.peers().length;
  tell({ address: `${HOST}:${db.localMember.port}` });
  return async (message) => channel.publish(message);
}

async function redis(port: number): Promise<Publish> {
  const [reader, writer] = await Promise.all([RespClient.connect(port), RespClient.connect(port)]);
  reader.subscribe(CHANNEL, hear);
  tell({ address: '' });
  return async (message) => writer.publish(CHANNEL, message);
}

async function obey(publish: Publish, order: Order): Promise<void> {
  const from = now();
  let count = 0;
  switch (order.do) {
    case 'pace':
      for (; count < order.count; count += 1) {
        const waitMs = from + count * order.everyMs - now();
        if (waitMs > 0) await new Promise((done) => setTimeout(done, waitMs));
        void publish(messageOf(count));
      }
      tell({ published: { count, from } });
      return;
    case 'flood':
      while (now() - from < order.durationMs) {
        const published: Promise<unknown>[] = [];
        for (let at = 0; at < WINDOW; at += 1) published.push(publish(messageOf(count + at)));
        count += WINDOW;
        await Promise.all(published);
        await new Promise(setImmediate);
      }
      tell({ published: { count, from } });
      return;
    case 'peers':
      tell({ peers: countPeers() });
      return;
    case 'report':
      tell({ heard: { delays, lastAt } });
      delays = [];
  }
}

const [kind, where = ''] = process.argv.slice(2);
const publish = kind === 'redis' ? await redis(Number(where)) : await ours(where);
process.on('message', (order: Order) => {
  void obey(publish, order);
});
process.on('disconnect', () => process.exit());
