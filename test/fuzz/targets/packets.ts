import type { Wire, WireName } from '../../../src/codec/index.ts';
import {
  addChecksum,
  decodeNews,
  encodeCompound,
  encodeNews,
  encodePacketMessage,
  decodePacketMessage,
  labelHeader,
  KEY_BODY_BYTES,
  MAX_COMPOUND_NESTING,
  MAX_PARTS_PER_PACKET,
  MESSAGE_TYPE,
  requireLabel,
  ringKeyOf,
  splitCompound,
  splitLabel,
} from '../../../src/codec/index.ts';
import { decodeKeyBody, encodeKeyBody } from '../../../src/cluster/key-state/key-body.ts';
import { NO_ROTATION } from '../../../src/cluster/key-state/key-message.ts';
import { CodecError, GossipError } from '../../../src/runtime/index.ts';
import { removeChecksum } from '../../../testkit/peers/messages.ts';
import { PACKET_MESSAGES, joined, utf8 } from '../samples.ts';
import type { FuzzTarget } from '../target.ts';
import { wireOf } from '../wires.ts';

/**
 * Fuzzes each layer of a datagram. Mutated ciphertext fails authentication, so the "key holder" target mutates first
 * and then encrypts, as a member with the key could.
 */

const messages = PACKET_MESSAGES.map(encodePacketMessage);
const user = joined([Uint8Array.of(MESSAGE_TYPE.user), utf8('of the layer above')]);
const compound = encodeCompound([...messages, user]);
const nested = encodeCompound([encodeCompound([compound, user]), messages[0] as Uint8Array]);
const plaintexts = [...messages, user, compound, nested];

const rotating = { ...NO_ROTATION, rotation: 3, step: 'used', newKey: '0badcafe' } as const;

/** The bound for decoders that return views of their input. */
const VIEWS = { perByte: 12, base: 1024 };

/** Decodes a message as the dispatcher does: unpacks nested compounds and decodes each part separately. */
export function dispatch(wire: Wire, message: Uint8Array): unknown[] {
  const read: unknown[] = [];
  const refusals: GossipError[] = [];
  let partsLeft = MAX_PARTS_PER_PACKET;
  const follow = (bytes: Uint8Array, depth: number): void => {
    if (bytes[0] === MESSAGE_TYPE.compound && depth < MAX_COMPOUND_NESTING) {
      for (const part of splitCompound(bytes).parts) {
        if (partsLeft === 0) return;
        partsLeft -= 1;
        attempt(part, depth + 1);
      }
    } else if (bytes[0] === MESSAGE_TYPE.user) read.push(bytes.slice(1));
    else read.push(wire.decodePacketMessage(bytes));
  };
  const attempt = (bytes: Uint8Array, depth: number): void => {
    try {
      follow(bytes, depth);
    } catch (error) {
      if (!(error instanceof GossipError)) throw error;
      refusals.push(error);
    }
  };
  follow(message, 0);
  const [refusal] = refusals;
  if (read.length === 0 && refusal !== undefined) throw refusal;
  return read;
}

/** Opens whole datagrams of a wire, and reads what is in them. */
function openTargets(wireName: WireName): FuzzTarget[] {
  const sides = {
    'not sealed': {},
    'not sealed, labelled': { label: 'ring' },
    sealed: { keys: [1, 2] },
    'sealed, labelled': { keys: [1], label: 'ring' },
  };
  return Object.entries(sides).map(([what, side]) => {
    const wire = wireOf({ ...side, wire: wireName });
    return {
      name: `packet ${what}`,
      seeds: plaintexts.map((message) => wire.packets.seal(message)),
      run: (bytes) => dispatch(wire, wire.packets.open(bytes).message),
    };
  });
}

/** Targets for the body of each message kind, after a valid type byte. */
function bodyTargets(): FuzzTarget[] {
  const kinds = new Set(PACKET_MESSAGES.map(({ type }) => type));
  return [...kinds].map((kind) => {
    const whole = PACKET_MESSAGES.filter(({ type }) => type === kind).map(encodePacketMessage);
    const type = Uint8Array.of(MESSAGE_TYPE[kind]);
    return {
      name: `body of ${kind}`,
      seeds: whole.map((message) => message.subarray(1)),
      run: (bytes) => decodePacketMessage(joined([type, bytes])),
    };
  });
}

/** Targets for packets. */
export function packetTargets(): FuzzTarget[] {
  const sealed = wireOf({ keys: [1], label: 'ring' });
  const label = labelHeader(utf8('ring'));
  const longLabel = labelHeader(new Uint8Array(255).fill(0x61));
  return [
    ...openTargets('protobuf'),
    {
      name: 'news',
      seeds: [
        encodeNews({ kind: 'news', from: 'a', ids: [7], namesSum: 9, messages: [user, user] }),
        encodeNews({ kind: 'ack', from: 'b', ids: [7, 8] }),
        encodeNews({ kind: 'closing', from: 'a', ids: [7], missing: ['c', 'd'] }),
      ],
      run: decodeNews,
    },
    {
      name: 'keys of a cluster',
      seeds: [NO_ROTATION, { ...rotating, isGiven: true }].map((state) => {
        const primary = ringKeyOf(new Uint8Array(32).fill(1));
        const other = { fingerprint: '0badcafe', bytes: null };
        const lists = {
          admitting: [primary],
          revocations: new Map([['0badf00d', 1]]),
          lineage: ['0bad'],
          inventory: { operatorKeys: ['0badcafe'], added: [], exposedTo: ['0badcafe'], narrow: [] },
        };
        return encodeKeyBody({
          ...lists,
          kind: 'step',
          token: 1,
          state,
          primary,
          other,
          members: 3,
          ageMs: 9,
        });
      }),
      run: (bytes) => {
        const body = new Uint8Array(KEY_BODY_BYTES);
        body.set(bytes.subarray(0, KEY_BODY_BYTES));
        const read = decodeKeyBody(body, [32]);
        if (read === null) throw new CodecError('ERR_CODEC_MALFORMED', 'invalid key message');
        return read;
      },
    },
    {
      name: 'packet of a key holder',
      seeds: plaintexts,
      run: (bytes) => dispatch(sealed, sealed.packets.open(sealed.packets.seal(bytes)).message),
    },
    ...bodyTargets(),
    {
      name: 'compound',
      seeds: [compound, nested, encodeCompound([user]), encodeCompound(messages)],
      bound: VIEWS,
      run: splitCompound,
    },
    {
      name: 'checksum',
      seeds: [...messages, user, compound].map(addChecksum),
      bound: { perByte: 1, base: 64 },
      run: removeChecksum,
    },
    {
      name: 'label',
      seeds: [joined([label, user]), joined([longLabel, user]), label, user],
      bound: { perByte: 1, base: 128 },
      run: (bytes) => {
        const split = splitLabel(bytes);
        requireLabel(split.label, utf8('ring'));
        return split;
      },
    },
  ];
}
