import type {
  BulkSync,
  JoinLists,
  LinkGreeting,
  LinkStatus,
  NetworkEvent,
  NetworkPushPull,
  NewsMessage,
  NodeEvent,
  PacketMessage,
  StreamMessage,
  StreamOpener,
  StreamSealer,
  Wire,
  WriteAck,
} from '../../src/codec/index.ts';
import {
  longLivedKeys,
  GoRecordOpener,
  GoRecordSealer,
} from '../../src/codec/memberlist-wire/records.ts';
import {
  compressLzw,
  createWire,
  decodeBulkSync,
  decodeGossip,
  decodeLinkGreeting,
  decodeLinkRecord,
  decodeNetworkEvent,
  decodeNews,
  decodeNodeEvent,
  decodeWriteAck,
  decompressLzw,
  encodeBulkSync,
  encodeCompound,
  encodeCompoundMessage,
  encodeFailedMembers,
  encodeLinkGreeting,
  encodeNetworkEvent,
  encodeNews,
  encodeNodeEvent,
  encodeStops,
  encodeWipes,
  encodeWriteAck,
  joinNetworkPushPull,
  keyFingerprint,
  Keyring,
  equalBytes,
  KeyMessageCodec,
  KeyStreamCodec,
  NoiseStreams,
  laneId,
  LinkRecordWriter,
  parseLaneKey,
  readPushPull,
  ringKeyOf,
  splitCompound,
  wrapGossip,
} from '../../src/codec/index.ts';
import { ByteQueue } from '../../src/codec/bytes/byte-queue.ts';
import { encodeHint, readHint } from '../../src/codec/protobuf-wire/refusals.ts';
import { decodeKeyBody, encodeKeyBody } from '../../src/cluster/key-state/key-body.ts';
import { withKeyIds } from '../../src/cluster/key-state/key-ids.ts';
import type { KeyMessage } from '../../src/cluster/key-state/key-message.ts';
import { encodeCapabilities } from '../../src/networkdb/index.ts';
import { decodeCapabilities } from '../../testkit/capabilities.ts';
import type { TableEvent } from '../../testkit/peers/messages.ts';
import {
  compoundParts,
  decodeNetworkPushPull,
  decodeTableEvent,
  encodeNetworkPushPull,
  encodeTableEvent,
} from '../../testkit/peers/messages.ts';

/*
 * Encoders and decoders for each kind of value that a release has sent. Keep a kind while the last release
 * sends it to this one, so that later versions are tested against it.
 */

export interface WireKind<Value> {
  write(value: Value): Uint8Array;
  /** Null for kinds that are only compared, never decoded. */
  readonly read: ((bytes: Uint8Array, value: Value) => unknown) | null;
}

/** A node's label and keys, and the random bytes it will use, in order. */
export interface Sealing {
  readonly label: Uint8Array;
  readonly keys: readonly Uint8Array[];
  readonly entropy: Uint8Array;
}

/** A message in a datagram. */
export interface PacketValue extends Sealing {
  readonly message: Uint8Array;
}

/** The plaintext of a stream request or reply. */
export interface StreamValue extends Sealing {
  readonly plaintext: Uint8Array;
}

/** The body of a key datagram, sealed with the first key. */
interface KeysValue extends Sealing {
  readonly body: Uint8Array;
}

interface CapabilitiesValue {
  readonly features: number;
  readonly user: Uint8Array;
}

function wireOf({ label, keys, entropy }: Sealing): Wire {
  let at = 0;
  return createWire('protobuf', {
    keyring: new Keyring(keys, [32]),
    label,
    entropy: {
      fill: (target) => {
        if (at + target.length > entropy.length) throw new RangeError('out of entropy');
        target.set(entropy.subarray(at, at + target.length));
        at += target.length;
      },
    },
    verifyIncoming: true,
    verifyOutgoing: true,
    compression: true,
  });
}

function joined(pieces: Iterable<Uint8Array>): Uint8Array {
  return new Uint8Array(Buffer.concat([...pieces]));
}

function sealAll(sealer: StreamSealer, plaintext: Uint8Array): Uint8Array {
  return joined([...sealer.push(plaintext), ...sealer.finish()]);
}

function openAll(opener: StreamOpener, bytes: Uint8Array): Uint8Array {
  const pieces = [...opener.push(bytes)];
  while (opener.hasMore === true) pieces.push(...opener.push(new Uint8Array(0)));
  if (!opener.isComplete) throw new RangeError('the stream is incomplete');
  return joined(pieces);
}

/** The messages need no keys. */
const plain = wireOf({ label: new Uint8Array(0), keys: [], entropy: new Uint8Array(0) });

const packetMessage: WireKind<PacketMessage> = {
  write: (message) => plain.encodePacketMessage(message),
  read: (bytes) => plain.decodePacketMessage(bytes),
};

const streamMessage: WireKind<StreamMessage> = {
  write: (message) => joined(plain.encodeStreamMessage(message)),
  read: (bytes) => {
    const reader = plain.createStreamReader();
    reader.push(bytes);
    return reader.message;
  },
};

const packet: WireKind<PacketValue> = {
  write: (value) => wireOf(value).packets.seal(value.message),
  read: (bytes, value) => ({ ...value, message: wireOf(value).packets.open(bytes).message }),
};

const gossip: WireKind<{ readonly type: number; readonly data: Uint8Array }> = {
  write: ({ type, data }) => wrapGossip(type, data),
  read: decodeGossip,
};

const gossipCompound: WireKind<{ readonly parts: readonly Uint8Array[] }> = {
  write: ({ parts }) => encodeCompoundMessage(parts),
  read: (bytes) => ({ parts: [...compoundParts(decodeGossip(bytes).data)] }),
};

const keyMessage: WireKind<KeysValue> = {
  write: (value) => {
    const ring = value.keys.map(ringKeyOf);
    const { label, entropy } = value;
    const fill = (nonce: Uint8Array): void => {
      nonce.set(entropy.subarray(0, nonce.length));
    };
    const codec = new KeyMessageCodec({ label, entropy: { fill } });
    const first = ring[0] as (typeof ring)[0];
    return codec.seal(value.body, first);
  },
  read: (bytes, value) => {
    const codec = new KeyMessageCodec({ label: value.label, entropy: { fill: () => undefined } });
    const opened = codec.open(bytes, value.keys.map(ringKeyOf));
    return opened && { ...value, body: Uint8Array.from(opened.body) };
  },
};

const keyBody: WireKind<
  Omit<KeyMessage, 'revocations'> & { readonly revocations: [string, number][] }
> = {
  write: (value) => encodeKeyBody({ ...value, revocations: new Map(value.revocations) }),
  read: (bytes) => {
    const message = decodeKeyBody(bytes, [32]);
    return message && { ...message, revocations: [...message.revocations] };
  },
};

const capabilities: WireKind<CapabilitiesValue> = {
  write: ({ features, user }) => encodeCapabilities(features, user),
  read: (bytes) => {
    const { features, user } = decodeCapabilities(bytes);
    return { features, user };
  },
};

/** The samples of earlier releases have no `wipes`. */
const joinLists: WireKind<Omit<JoinLists, 'wipes'> & Partial<JoinLists>> = {
  write: ({ failed, stops, wipes = [] }) =>
    joinNetworkPushPull({ time: 1, node: 'n1' }, [
      ...encodeFailedMembers(failed),
      encodeStops(stops),
      encodeWipes(wipes),
    ]),
  read: (bytes) => {
    const lists: JoinLists = { failed: [], stops: [], wipes: [] };
    Array.from(readPushPull(bytes, lists));
    const { wipes, ...older } = lists;
    return wipes.length > 0 ? lists : older;
  },
};

type LaneName = readonly [kind: number, network: string, name: string];

function laneNameOf(key: string): LaneName {
  const { kind, network, name } = parseLaneKey(key);
  return [kind, network, name];
}

const linkFrames: WireKind<{
  readonly first: number;
  readonly frames: readonly { lane: LaneName; itemBytes: number; bytes: Uint8Array }[];
}> = {
  write: ({ first, frames }) => {
    const writer = new LinkRecordWriter();
    writer.begin(first);
    for (const { lane, itemBytes, bytes } of frames)
      writer.add({ laneId: laneId(...lane), itemBytes, parts: [bytes], sizeBytes: bytes.length });
    return writer.finish();
  },
  read: (bytes) => {
    const record = decodeLinkRecord(bytes);
    if (record.kind !== 'frames') return null;
    const frames = record.frames.map((frame) => ({ ...frame, lane: laneNameOf(frame.lane) }));
    return { first: record.first, frames };
  },
};

const linkStatus: WireKind<Omit<LinkStatus, 'paused'> & { readonly paused: readonly LaneName[] }> =
  {
    write: ({ arrived, paused, ...flags }) =>
      new LinkRecordWriter().status(
        arrived,
        paused.map((lane) => laneId(...lane)),
        flags,
      ),
    read: (bytes) => {
      const record = decodeLinkRecord(bytes);
      if (record.kind !== 'status' || record.paused === 'all') return null;
      const { arrived, isReceiving, paused, stallMs, wantsStatus } = record;
      return { arrived, paused: paused.map(laneNameOf), wantsStatus, isReceiving, stallMs };
    },
  };

/** What the dialler of a long-lived stream sends, with the secrets of the dialler and the acceptor. */
const sealedRecords: WireKind<{
  readonly secrets: readonly [Uint8Array, Uint8Array];
  readonly records: readonly Uint8Array[];
}> = {
  write: ({ records, secrets }) => {
    const sealer = new GoRecordSealer(longLivedKeys(...secrets).ofDialler);
    return joined(records.map((record) => sealer.seal([record])));
  },
  read: (bytes, { secrets }) => {
    const records = new GoRecordOpener(longLivedKeys(...secrets).ofDialler).push(bytes);
    return { secrets, records: records.map((record) => new Uint8Array(record)) };
  },
};

/** The random bytes of a sample, repeated. Each draw begins anew. */
function repeating({ entropy }: Sealing): { fill(target: Uint8Array): void } {
  return { fill: (target) => target.set(target.map((_, at) => entropy[at % entropy.length] ?? 1)) };
}

/** Both ends of a Noise stream, and what they have sent in its handshake. */
function noiseEnds(value: Sealing) {
  const entropy = repeating(value);
  const keyring = new Keyring(value.keys, [32]);
  const options = { keyring, label: value.label, entropy, compression: true };
  const streams = new NoiseStreams(
    { ...options, verifyIncoming: true, verifyOutgoing: true },
    entropy,
  );
  const dialler = streams.dial(false, () => undefined);
  const handshake = [dialler.hello()];
  const acceptor = streams.accept((reply) => handshake.push(reply));
  acceptor.opener.push(dialler.hello());
  dialler.opener.push(handshake[1] as Uint8Array);
  return { dialler, acceptor, handshake: joined(handshake) };
}

/** Both messages of the handshake, and then the request. */
const noiseStream: WireKind<StreamValue> = {
  write: (value) => {
    const { dialler, handshake } = noiseEnds(value);
    return joined([handshake, sealAll(dialler.sealer, value.plaintext)]);
  },
  read: (bytes, value) => {
    const { acceptor, handshake } = noiseEnds(value);
    if (!equalBytes(bytes.subarray(0, handshake.length), handshake)) return null;
    return { ...value, plaintext: openAll(acceptor.opener, bytes.subarray(handshake.length)) };
  },
};

/** All that the dialler of a key stream sends. */
const keyStream: WireKind<StreamValue> = {
  write: (value) => {
    const codec = new KeyStreamCodec(value.label, repeating(value));
    const keys = value.keys.map(ringKeyOf);
    const sent: Uint8Array[] = [];
    const ignore = (): void => undefined;
    const read = codec.dial(keys[0]!, value.plaintext, (bytes) => sent.push(bytes), ignore);
    codec.accept(() => keys, read, ignore)(sent[0] as Uint8Array);
    return joined(sent);
  },
  read: (bytes, value) => {
    let plaintext: Uint8Array | undefined;
    const codec = new KeyStreamCodec(value.label, repeating(value));
    codec.accept(
      () => value.keys.map(ringKeyOf),
      () => undefined,
      (it) => (plaintext = it),
    )(bytes);
    return { ...value, plaintext };
  },
};

/** Every kind by name. */
export const WIRE_KINDS = {
  packetMessage,
  news: { write: encodeNews, read: decodeNews } satisfies WireKind<Required<NewsMessage>>,
  compound: {
    write: ({ parts }) => encodeCompound(parts),
    read: (bytes) => ({ parts: splitCompound(bytes).parts }),
  } satisfies WireKind<{ readonly parts: readonly Uint8Array[] }>,
  packet,
  streamMessage,
  refusal: {
    write: encodeHint,
    read: (bytes) => {
      const queue = new ByteQueue();
      queue.push(bytes.subarray(1));
      return readHint(queue).next().value;
    },
  } satisfies WireKind<Extract<StreamMessage, { type: 'error' }>>,
  lzw: {
    write: ({ bytes }) => compressLzw(bytes) ?? new Uint8Array(0),
    read: (bytes) => ({ bytes: decompressLzw(bytes, 1_000_000) }),
  } satisfies WireKind<{ readonly bytes: Uint8Array }>,
  nodeEvent: { write: encodeNodeEvent, read: decodeNodeEvent } satisfies WireKind<NodeEvent>,
  networkEvent: {
    write: encodeNetworkEvent,
    read: decodeNetworkEvent,
  } satisfies WireKind<NetworkEvent>,
  tableEvent: { write: encodeTableEvent, read: decodeTableEvent } satisfies WireKind<TableEvent>,
  networkPushPull: {
    write: encodeNetworkPushPull,
    read: decodeNetworkPushPull,
  } satisfies WireKind<NetworkPushPull>,
  bulkSync: { write: encodeBulkSync, read: decodeBulkSync } satisfies WireKind<BulkSync>,
  joinLists,
  linkGreeting: {
    write: encodeLinkGreeting,
    read: decodeLinkGreeting,
  } satisfies WireKind<LinkGreeting>,
  linkFrames,
  linkStatus,
  sealedRecords,
  writeAck: { write: encodeWriteAck, read: decodeWriteAck } satisfies WireKind<WriteAck>,
  gossip,
  gossipCompound,
  capabilities,
  keyMessage,
  keyBody,
  keyIds: { write: ({ body }) => withKeyIds(body), read: null } satisfies WireKind<{
    readonly body: Uint8Array;
  }>,
  keyStream,
  noiseStream,
  keyFingerprint: {
    write: ({ key }) => new TextEncoder().encode(keyFingerprint(key)),
    read: null,
  } satisfies WireKind<{ readonly key: Uint8Array }>,
} as const;

export type WireKindName = keyof typeof WIRE_KINDS;

/** Looks up a kind named in a golden file. */
export function wireKind(name: string): WireKind<unknown> {
  const kind = (WIRE_KINDS as unknown as Record<string, WireKind<unknown>>)[name];
  if (kind === undefined) throw new RangeError(`a file holds the unknown kind ${name}`);
  return kind;
}
