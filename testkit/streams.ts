import type {
  AcceptedStream,
  InitiatedStream,
  StreamEnvelopeOptions,
  StreamSealer,
  Wire,
  WireName,
} from '../src/codec/index.ts';
import { createWire, NoiseStreams } from '../src/codec/index.ts';
import { GoStreamCodec } from '../src/codec/memberlist-wire/stream.ts';

/*
 * Lets a test write one direction of a stream in one go, on either wire. A Noise handshake needs the other end's answer.
 * So all ends here use the same ephemeral key and nonce, and work that answer out themselves. They cannot talk to a
 * member, whose keys are fresh: use `RawPeer` for that.
 */

/** The first piece that a sealer of Noise returns is its handshake message. Each later piece is a frame. */
export interface Streams {
  initiate(readsBrotli?: boolean): InitiatedStream;
  accept(): AcceptedStream;
}

export type WireWithStreams = Wire & { readonly streams: Streams };

const NONCE_BYTES = 16;
const FIXED = { fill: (target: Uint8Array) => void target.fill(5) };

export function wireWithStreams(name: WireName, options: StreamEnvelopeOptions): WireWithStreams {
  const streams = name === 'memberlist' ? new GoStreamCodec(options) : fixedNoise(options);
  return { ...createWire(name, options), streams };
}

/** A request of Noise with any frames, each a flag and its data. The top bit of the flag marks the last. */
export function requestOfFrames(
  options: StreamEnvelopeOptions,
  frames: readonly Uint8Array[],
): Uint8Array[] {
  const dialler = openDialler(options, false);
  const { sealer } = dialler.records();
  return [dialler.hello(), ...frames.map((frame) => sealer.seal([frame]))];
}

function noiseOf(options: StreamEnvelopeOptions): NoiseStreams {
  const fill = (target: Uint8Array): void =>
    (target.length === NONCE_BYTES ? FIXED : options.entropy).fill(target);
  return new NoiseStreams({ ...options, entropy: { fill } }, FIXED);
}

function openDialler(options: StreamEnvelopeOptions, readsBrotli: boolean) {
  const dialler = noiseOf(options).dial(readsBrotli, () => undefined);
  const twin = noiseOf({ ...options, skipInboundLabelCheck: false });
  twin.accept((reply) => dialler.opener.push(reply)).opener.push(dialler.hello());
  return dialler;
}

function fixedNoise(options: StreamEnvelopeOptions): Streams {
  return {
    initiate: (readsBrotli = false) => {
      const dialler = openDialler(options, readsBrotli);
      const reader = noiseOf(options).dial(false, () => undefined);
      reader.hello();
      return { request: behind([dialler.hello()], dialler.sealer), reply: reader.opener };
    },
    accept: () => {
      const handshake: Uint8Array[] = [];
      const end = noiseOf(options).accept((reply) => handshake.push(reply));
      return {
        request: end.opener,
        reply: behind(handshake, end.sealer),
        refuse: (error) => [...handshake.splice(0), ...end.refuse(error)],
      };
    },
  };
}

function behind(handshake: Uint8Array[], sealer: StreamSealer): StreamSealer {
  const finish = (): Uint8Array[] => [...handshake.splice(0), ...sealer.finish()];
  return {
    push: (plaintext) => [...handshake.splice(0), ...sealer.push(plaintext)],
    finish,
    *finishInSteps() {
      yield finish();
    },
  };
}
