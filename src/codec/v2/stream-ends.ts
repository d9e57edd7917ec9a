import { concatBytes, NO_BYTES } from '../bytes/bytes.ts';
import type { EntropySource, StreamEnvelope, StreamOpener } from '../envelope.ts';
import { truncatedError } from '../errors.ts';
import type { AcceptedEnd, StreamEnd } from '../framing/stream-end.ts';
import { MESSAGE_TYPE } from '../messages.ts';
import { BoxOpener, BoxSealer } from './frames.ts';
import {
  LONG_LIVED_SECRET_BYTES,
  longLivedKeys,
  longLivedSecret,
  V2RecordOpener,
  V2RecordSealer,
} from './records.ts';

/* The ends of streams without Noise: those of release 2.0, and those of the memberlist wire. */

/** Starts the dialler's end. On the protobuf wire its request says that the sender also speaks Noise. */
export function dialV2(
  streams: StreamEnvelope,
  entropy: EntropySource,
  readsBrotli: boolean,
): StreamEnd {
  const { reply, request } = streams.initiate(readsBrotli);
  if (request instanceof BoxSealer) request.offersNoise = true;
  return { hasHandshake: false, sealer: request, opener: reply, ...secrets('dialler', entropy) };
}

/** Starts the acceptor's end. */
export function acceptV2(streams: StreamEnvelope, entropy: EntropySource): AcceptedEnd {
  const accepted = streams.accept();
  const { reply, request } = accepted;
  return {
    hasHandshake: false,
    sealer: reply,
    opener: request,
    ...secrets('acceptor', entropy),
    refuse: (error) => accepted.refuse(error),
    get isDowngraded() {
      return request instanceof BoxOpener && request.offersNoise;
    },
  };
}

/** Returns an end that takes its format from the byte after the stream's label. Until then it is the Noise end. */
export function acceptEither(noise: AcceptedEnd, makeV2: () => AcceptedEnd): AcceptedEnd {
  let end = noise;
  let start: Uint8Array | null = NO_BYTES;
  const opener: StreamOpener = {
    push: (bytes) => {
      if (start === null) return end.opener.push(bytes);
      const all = start.length === 0 ? bytes : concatBytes([start, bytes]);
      const mark = all[all[0] === MESSAGE_TYPE.label ? 2 + (all[1] ?? 0) : 0];
      start = mark === undefined ? all : null;
      if (mark === undefined) return [];
      if (mark !== MESSAGE_TYPE.noise) end = makeV2();
      return end.opener.push(all);
    },
    release: (plaintext) => end.opener.release?.(plaintext),
    hasEnd: true,
    get hasMore() {
      return end.opener.hasMore === true;
    },
    get isComplete() {
      return end.opener.isComplete;
    },
    get keyFingerprint() {
      return end.opener.keyFingerprint;
    },
    get nonce() {
      return end.opener.nonce;
    },
  };
  return {
    opener,
    outgoing: (message) => end.outgoing(message),
    incoming: (message) => end.incoming(message),
    records: () => end.records(),
    refuse: (error) => end.refuse(error),
    get sealer() {
      return end.sealer;
    },
    get hasHandshake() {
      return end.hasHandshake;
    },
    get isDowngraded() {
      return end.isDowngraded;
    },
  };
}

/** Puts a secret in front of each `standing` message, and derives the keys of the records from both (`records.ts`). */
function secrets(
  role: 'dialler' | 'acceptor',
  entropy: EntropySource,
): Pick<StreamEnd, 'incoming' | 'outgoing' | 'records'> {
  let secret: Uint8Array | undefined;
  let theirs = NO_BYTES;
  const ours = (): Uint8Array => (secret ??= longLivedSecret((bytes) => entropy.fill(bytes)));
  return {
    outgoing: (message) =>
      message.type === 'standing'
        ? { ...message, payload: concatBytes([ours(), message.payload]) }
        : message,
    incoming: (message) => {
      if (message.type !== 'standing') return message;
      theirs = message.payload.subarray(0, LONG_LIVED_SECRET_BYTES);
      if (theirs.length < LONG_LIVED_SECRET_BYTES) throw truncatedError('secret of a stream');
      return { ...message, payload: message.payload.slice(LONG_LIVED_SECRET_BYTES) };
    },
    records: () => {
      const isDialler = role === 'dialler';
      const keys = isDialler ? longLivedKeys(ours(), theirs) : longLivedKeys(theirs, ours());
      return {
        sealer: new V2RecordSealer(isDialler ? keys.ofDialler : keys.ofAcceptor),
        opener: new V2RecordOpener(isDialler ? keys.ofAcceptor : keys.ofDialler),
      };
    },
  };
}
