import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { RingKey, WireName } from '../../../src/codec/index.ts';
import {
  createWire,
  isKeyMessage,
  Keyring,
  KeyMessageCodec,
  MESSAGE_TYPE,
  NO_BYTES,
  NoiseStreams,
  Refusal,
  ringKeyOf,
  toHex,
} from '../../../src/codec/index.ts';
import { KeyStreamCodec } from '../../../src/codec/keys/key-stream.ts';
import { utf8 } from '../../../src/index.ts';
import type { SimNode, World } from '../../../src/simulator/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { slow } from '../../support/slow.ts';

/*
 * A thief records all traffic, and gets the old key later. With it, the thief opens what it can, and looks for the keys
 * that the members have drawn or been given since, and for an entry that has travelled only in streams.
 */

const OLD = ringKeyOf(new Uint8Array(32).fill(1));
const NEW = new Uint8Array(32).map((_, at) => 7 * at + 3);
const SECRET = 'the entry that only a stream has carried';
const entropy = { fill: (bytes: Uint8Array) => void bytes.fill(9) };

class Recording {
  readonly packets: Uint8Array[] = [];
  /** What each dialler has sent, and what it got. */
  readonly streams: { readonly sent: Uint8Array[]; readonly got: Uint8Array[] }[] = [];
  /** Every draw that has the size of a key. */
  readonly keys: Uint8Array[] = [NEW];
  readonly #world: World;

  constructor(world: World) {
    this.#world = world;
    world.network.onPacket = (_from, _to, bytes) => this.packets.push(bytes.slice());
  }

  /** Starts a member with the old key, whose traffic is recorded from its join on. */
  async spawn(): Promise<SimNode> {
    const [seed] = this.#world.nodes;
    const encryption = { keys: [OLD.bytes] };
    const node = await this.#world.spawn({ join: false, config: { encryption } });
    const { entropy: random, transport } = node.runtime;
    const fill = random.fill.bind(random);
    random.fill = (bytes) => {
      fill(bytes);
      if (bytes.length === 32) this.keys.push(bytes.slice());
    };
    const dial = transport.dial.bind(transport);
    transport.dial = (to, handlers) => {
      const stream = { sent: [] as Uint8Array[], got: [] as Uint8Array[] };
      this.streams.push(stream);
      const onData = (bytes: Uint8Array): void => {
        stream.got.push(bytes.slice());
        handlers.onData(bytes);
      };
      const connection = dial(to, { ...handlers, onData });
      const write = connection.write.bind(connection);
      connection.write = (bytes) => stream.sent.push(bytes.slice()) > 0 && write(bytes);
      return connection;
    };
    if (seed !== undefined) await node.db.join([seed.host]);
    return node;
  }

  /** The plaintext of the packets that a key opens. */
  openPackets(key: RingKey, wire: WireName): Buffer[] {
    const { packets } = createWire(wire, envelopeOf(key));
    const datagrams = new KeyMessageCodec({ label: NO_BYTES, entropy });
    return this.packets.flatMap((packet) => {
      const read = packets.read(packet);
      const plain = read instanceof Refusal ? datagrams.open(packet, [key])?.body : read.message;
      return plain === undefined ? [] : Buffer.from(plain);
    });
  }

  /** Gives each recorded request to every reader that has the key. @returns how many handshakes and messages they read */
  openStreams(key: RingKey): { handshakes: number; messages: number } {
    const found = { handshakes: 0, messages: 0 };
    const onHello = (): void => void (found.handshakes += 1);
    const envelope = envelopeOf(key);
    const readers = [
      (bytes: Uint8Array) => new NoiseStreams(envelope, entropy).accept(onHello).opener.push(bytes),
      (bytes: Uint8Array) => {
        const read: Uint8Array[] = [];
        new KeyStreamCodec(NO_BYTES, entropy).accept(
          () => [key],
          onHello,
          (it) => read.push(it),
        )(bytes);
        return read;
      },
    ];
    for (const { sent } of this.streams) {
      for (const read of readers) {
        try {
          found.messages += read(new Uint8Array(Buffer.concat(sent))).length;
        } catch (error) {
          assert.match((error as { code: string }).code, /^ERR_(CODEC|KEY)_/);
        }
      }
    }
    return found;
  }
}

function envelopeOf({ bytes }: RingKey) {
  const keyring = new Keyring([bytes], [32]);
  return {
    keyring,
    label: NO_BYTES,
    entropy,
    verifyIncoming: true,
    verifyOutgoing: true,
    compression: false,
  };
}

type Change = (nodes: readonly SimNode[], recording: Recording, world: World) => Promise<unknown>;

const rotating =
  (options: Parameters<SimNode['db']['rotateKey']>[0]): Change =>
  async ([node]) =>
    node?.db.rotateKey(options);

const CHANGES: Record<string, Change> = {
  'a revocation': rotating({ revoke: true, key: NEW }),
  'a revocation that saves a random key': rotating({ revoke: true, save: () => undefined }),
  'a rotation to a given key': rotating({ revoke: false, key: NEW }),
  'a rotation and a late joiner': async ([node], recording) => {
    await node?.db.rotateKey({ revoke: false });
    await (await recording.spawn()).db.joinNetwork('shop');
  },
  'a rotation that a frozen member misses': async ([node, frozen], _, world) => {
    frozen?.pause(40_000);
    await node?.db.rotateKey({ revoke: false });
    await world.sleep(60_000);
  },
  'a rotation where packets about keys are lost': async ([node], _, world) => {
    world.network.dropPacket = (_from, _to, bytes) => bytes[0] === 0xe3;
    await node?.db.rotateKey({ revoke: true, key: NEW });
  },
  'a change by calls after a rotation': async (nodes, _, world) => {
    await nodes[0]?.db.rotateKey({ revoke: false });
    for (const { db } of nodes) db.keyring.add(NEW);
    for (const { db } of nodes) db.keyring.use(NEW);
    for (const { db } of nodes) db.keyring.remove(OLD.bytes);
    await world.sleep(10_000);
  },
};

async function play(change: Change, wire: WireName): Promise<void> {
  await simulate({ config: { wire, compression: false } }, async (world) => {
    const recording = new Recording(world);
    const writer = await recording.spawn();
    const network = await writer.db.joinNetwork('shop');
    // It is too large for a packet.
    network.table('secrets', utf8()).set('large', SECRET.repeat(100));
    const nodes = [writer, await recording.spawn(), await recording.spawn()];
    for (const { db } of nodes.slice(1)) await db.joinNetwork('shop');
    await change(nodes, recording, world);
    await world.sleep(2000);

    const primaries = new Set(world.nodes.map(({ db }) => db.keyring.list()[0]?.fingerprint));
    assert.equal(primaries.size, 1);
    assert.ok(recording.keys.some((key) => primaries.has(ringKeyOf(key).fingerprint)));
    const opened = recording.openPackets(OLD, wire);
    assert.ok(opened.length > 10);
    const found = recording.keys.filter((key) =>
      opened.some((it) => it.includes(Buffer.from(key))),
    );
    assert.deepEqual(
      found.map((key) => toHex(key)),
      [],
    );

    const { handshakes, messages } = recording.openStreams(OLD);
    assert.deepEqual([handshakes > 0, messages], [true, 0]);
    const streams = recording.streams.filter(({ sent }) => sent.length > 0);
    const all = Buffer.concat(streams.flatMap(({ got, sent }) => [...sent, ...got]));
    assert.ok(![SECRET, ...recording.keys].some((it) => all.includes(Buffer.from(it))));
    const isNoise = (start: Uint8Array): boolean =>
      isKeyMessage(start) || start[0] === MESSAGE_TYPE.noise;
    if (wire === 'protobuf') assert.ok(streams.every(({ sent }) => isNoise(sent[0] as Uint8Array)));
  });
}

// @shows secrets-5
test('the old key opens no later key and no stream in a recording of a revocation', async () => {
  await play(CHANGES['a revocation'] as Change, 'protobuf');
});

for (const [name, change] of Object.entries(CHANGES).slice(1)) {
  slow(`the old key opens no later key and no stream in a recording of ${name}`, async () => {
    await play(change, 'protobuf');
  });
}

slow('on the memberlist wire too, no packet has a key', async () => {
  for (const change of Object.values(CHANGES)) await play(change, 'memberlist');
});
