import type { StreamMessage, StreamOpener, StreamSealer, Wire } from '../../../src/codec/index.ts';
import {
  compressLzw,
  createStreamReader,
  decompressLzw,
  encodeStreamMessage,
  KeyStreamCodec,
  MAX_FRAME_BYTES,
  MESSAGE_TYPE,
  ringKeyOf,
} from '../../../src/codec/index.ts';
import { compressBrotli, decompressBrotli } from '../../../src/codec/protobuf-wire/brotli.ts';
import { CodecError } from '../../../src/runtime/index.ts';
import { openAll } from '../../codec/support.ts';
import { joined, STREAM_MESSAGES, utf8 } from '../samples.ts';
import type { FuzzTarget, OutputBound } from '../target.ts';
import { noiseOf, wireOf } from '../wires.ts';

/**
 * Fuzzes stream frames, the messages in them, and both together. The chunk size depends on the input's length, so chunk
 * boundaries fall at many different positions.
 */

const UNCOMPRESSED: readonly Uint8Array[] = [
  utf8('to be or not to be, that is the query; '.repeat(20)),
  new Uint8Array(3000),
  Uint8Array.from({ length: 600 }, (_, i) => (i * i * 31) >>> 3),
  new Uint8Array(0),
];

/** Compressed input can expand greatly: a small frame may inflate to 64 KiB. */
const FRAMES: OutputBound = { perByte: 3000, base: 4096 };

function sealAll(sealer: StreamSealer, plaintext: Uint8Array): Uint8Array {
  return joined([...sealer.push(plaintext), ...sealer.finish()]);
}

/** Gives bytes to a reader piece by piece. */
function inPieces(bytes: Uint8Array, take: (piece: Uint8Array) => void): void {
  const size = 1 + ((bytes.length * 37) % 211);
  for (let at = 0; at < bytes.length; at += size) take(bytes.subarray(at, at + size));
}

/** Opens a stream and reads the message in it. */
function readStream(wire: Wire, opener: StreamOpener, bytes: Uint8Array): unknown {
  const reader = wire.createStreamReader();
  inPieces(bytes, (piece) => {
    for (const plaintext of openAll(opener, piece)) reader.push(plaintext);
  });
  return requireWhole(opener.isComplete ? reader.message : null);
}

/** Rejects a truncated stream, as the reader's caller would. */
function requireWhole(message: StreamMessage | null): StreamMessage {
  if (message !== null) return message;
  throw new CodecError('ERR_CODEC_TRUNCATED', 'the stream ends too early');
}

function plaintexts(): Uint8Array[] {
  return STREAM_MESSAGES.map((message) => joined(encodeStreamMessage(message)));
}

/** Targets for the records of each message kind, after a valid type byte. */
function readerTargets(): FuzzTarget[] {
  const kinds = new Set(STREAM_MESSAGES.map(({ type }) => type));
  return [...kinds].map((kind) => {
    const whole = STREAM_MESSAGES.filter(({ type }) => type === kind);
    const type = Uint8Array.of(MESSAGE_TYPE[kind]);
    return {
      name: `stream reader, ${kind}`,
      seeds: whole.map((message) => joined(encodeStreamMessage(message)).subarray(1)),
      run: (bytes) => {
        const reader = createStreamReader();
        inPieces(joined([type, bytes]), (piece) => reader.push(piece));
        return requireWhole(reader.message);
      },
    };
  });
}

/** Targets for Brotli, alone and in the frames of a message that needs more than one. */
function brotliTargets(): FuzzTarget[] {
  const wire = wireOf();
  const streams = [5_000, 10_000].map((count) => {
    const message = encodeStreamMessage({
      type: 'user',
      payload: utf8('one more row, '.repeat(count)),
    });
    return sealAll(wire.streams.initiate(true).request, joined(message));
  });
  return [
    {
      name: 'brotli',
      seeds: [
        ...UNCOMPRESSED.filter(({ length }) => length > 0),
        new Uint8Array(MAX_FRAME_BYTES),
      ].map((bytes) => Uint8Array.from(compressBrotli(bytes))),
      bound: { perByte: 0, base: MAX_FRAME_BYTES + 1024 },
      run: decompressBrotli,
    },
    {
      name: 'stream of brotli frames',
      seeds: streams,
      // A full frame takes at least 12 bytes with its header.
      bound: { perByte: MAX_FRAME_BYTES / 12, base: 4096 },
      run: (bytes) => readStream(wire, wire.streams.accept().request, bytes),
    },
  ];
}

/** Targets for both directions of a Noise stream, and for a stream about keys. */
function noiseTargets(): FuzzTarget[] {
  const wire = wireOf();
  const noise = noiseOf({ keys: [1], label: 'ring' });
  const ignore = (): void => undefined;
  const exchanges = plaintexts().map((plaintext) => {
    const dialler = noise.dial(false, ignore);
    let reply: Uint8Array = new Uint8Array(0);
    const acceptor = noise.accept((bytes) => (reply = bytes));
    acceptor.opener.push(dialler.hello());
    dialler.opener.push(reply);
    return {
      request: joined([dialler.hello(), sealAll(dialler.sealer, plaintext)]),
      reply: joined([reply, sealAll(acceptor.sealer, plaintext)]),
    };
  });
  const hint = joined(noise.accept(ignore).refuse({ type: 'error', reason: 'key', text: 'no' }));
  const key = ringKeyOf(new Uint8Array(32).fill(1));
  const keyStreams = new KeyStreamCodec(utf8('ring'), { fill: (target) => target.fill(5) });
  const sent: Uint8Array[] = [];
  const readReply = keyStreams.dial(key, utf8('fetch'), (bytes) => sent.push(bytes), ignore);
  keyStreams.accept(() => [key], readReply, ignore)(sent[0] as Uint8Array);
  return [
    {
      name: 'noise stream, request',
      seeds: exchanges.map(({ request }) => request),
      bound: FRAMES,
      run: (bytes) => readStream(wire, noise.accept(ignore).opener, bytes),
    },
    {
      name: 'noise stream, reply',
      seeds: [hint, ...exchanges.map(({ reply }) => reply)],
      bound: FRAMES,
      run: (bytes) => readStream(wire, noise.dial(false, ignore).opener, bytes),
    },
    {
      name: 'key stream, refusal',
      seeds: [keyStreams.refusal(['00000000', key.fingerprint])],
      run: (bytes) => {
        const heard: string[] = [];
        try {
          keyStreams.dial(key, utf8('fetch'), ignore, ignore, () => heard.push('revoked'))(bytes);
        } catch (error) {
          if (heard.length === 0) throw error;
        }
        return heard;
      },
    },
    {
      name: 'key stream',
      seeds: [joined(sent)],
      run: (bytes) => {
        const requests: Uint8Array[] = [];
        inPieces(
          bytes,
          keyStreams.accept(
            () => [key],
            ignore,
            (it) => requests.push(it),
          ),
        );
        if (requests.length > 0) return requests;
        throw new CodecError('ERR_CODEC_TRUNCATED', 'the stream ends too early');
      },
    },
  ];
}

/** Targets for streams. */
export function streamTargets(): FuzzTarget[] {
  const sides = {
    'not sealed': wireOf(),
    'not sealed, labelled': wireOf({ label: 'ring' }),
    'with two keys': wireOf({ keys: [1, 2], label: 'ring' }),
  };
  const requests = Object.entries(sides).map(([what, wire]): FuzzTarget => {
    return {
      name: `stream ${what}`,
      seeds: plaintexts().map((bytes) => sealAll(wire.streams.initiate().request, bytes)),
      bound: FRAMES,
      run: (bytes) => readStream(wire, wire.streams.accept().request, bytes),
    };
  });
  const sealed = wireOf({ keys: [1] });
  return [
    ...requests,
    {
      name: 'stream of a key holder',
      seeds: plaintexts(),
      run: (bytes) => {
        const request = sealAll(sealed.streams.initiate().request, bytes);
        return readStream(sealed, sealed.streams.accept().request, request);
      },
    },
    ...noiseTargets(),
    ...readerTargets(),
    ...brotliTargets(),
    {
      name: 'lzw',
      seeds: UNCOMPRESSED.map((bytes) => compressLzw(bytes) ?? new Uint8Array(0)),
      bound: { perByte: 3000, base: 64 },
      run: (bytes) => decompressLzw(bytes, MAX_FRAME_BYTES),
    },
  ];
}
