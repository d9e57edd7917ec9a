import type { StreamEnvelopeOptions, EntropySource, WireName } from '../../src/codec/index.ts';
import { Keyring, NoiseStreams, wireKeyLengths } from '../../src/codec/index.ts';
import { SeededRandom } from '../../src/runtime/index.ts';
import { seededEntropy } from '../../src/simulator/index.ts';
import type { WireWithStreams } from '../../testkit/streams.ts';
import { wireWithStreams } from '../../testkit/streams.ts';
import { utf8 } from './samples.ts';

/** Codec settings for one end of a connection. */
export interface WireSide {
  readonly wire?: WireName;
  readonly label?: string;
  /** Keys of 32 equal bytes. Default: none. */
  readonly keys?: readonly number[];
  readonly compression?: boolean;
  /** Default: repeatable bytes. */
  readonly entropy?: EntropySource;
}

/** Creates a node's codec with deterministic entropy. */
export function wireOf(side: WireSide = {}): WireWithStreams {
  return wireWithStreams(side.wire ?? 'protobuf', envelopeOf(side));
}

/** The streams of one side, with the same ephemeral key in each. */
export function noiseOf(side: WireSide = {}): NoiseStreams {
  const entropy = { fill: (target: Uint8Array) => void target.fill(5) };
  return new NoiseStreams(envelopeOf({ ...side, entropy }), entropy);
}

export function envelopeOf(side: WireSide): StreamEnvelopeOptions {
  const { wire = 'protobuf', label = '', keys = [], compression = true } = side;
  const bytes = keys.map((key) => new Uint8Array(32).fill(key));
  return {
    keyring: new Keyring(bytes, wireKeyLengths(wire)),
    label: utf8(label),
    entropy: side.entropy ?? seededEntropy(new SeededRandom(11)),
    verifyIncoming: true,
    verifyOutgoing: true,
    compression,
  };
}
