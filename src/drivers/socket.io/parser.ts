import type { Frames, Packet } from './message.ts';

/*
 * A custom parser can carry values that JSON cannot, such as dates. So the sender encodes a packet with that
 * parser, and the receiver decodes it with the same. Clients then get the same values on every server.
 */

interface Decoder {
  on(event: 'decoded', listener: (packet: Partial<Packet> | undefined) => void): unknown;
  add(frame: unknown): void;
  destroy?(): void;
}

/** The `parser` option of a socket.io server. */
export interface Parser {
  readonly Encoder: new () => { encode(packet: Packet): Frames };
  readonly Decoder: new () => Decoder;
}

/** Carries the values of packets in the encoding of a server's custom parser. */
export class CustomParser {
  readonly #parser: Parser;
  readonly #encoder: InstanceType<Parser['Encoder']>;
  readonly #nsp: string;

  constructor(parser: Parser, nsp: string) {
    this.#parser = parser;
    this.#encoder = new parser.Encoder();
    this.#nsp = nsp;
  }

  /** @throws any error of the parser */
  encode(packet: Packet): Frames {
    return this.#encoder.encode({ ...packet, nsp: this.#nsp });
  }

  /** @returns the values of the packet; undefined if this parser cannot read the frames */
  decode(frames: Frames): readonly unknown[] | undefined {
    let values: unknown;
    try {
      const decoder = new this.#parser.Decoder();
      decoder.on('decoded', (packet) => (values = packet?.data));
      for (const frame of frames) decoder.add(frame);
      decoder.destroy?.();
    } catch {
      return undefined;
    }
    return Array.isArray(values) ? values : undefined;
  }
}
