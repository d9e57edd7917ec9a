import type { Transport } from '../../src/runtime/index.ts';
import type { PacketKind, PacketReaderOptions } from './packets.ts';
import { emptyKinds, PACKET_KINDS, PacketReader } from './packets.ts';

/**
 * Counts traffic by purpose. Each packet is decoded. Both directions of a stream
 * are counted at the dialler. The counts exclude UDP and TCP headers.
 */

/** Sums since the start or the last {@link TrafficMeter.reset}. */
export interface Traffic {
  readonly packetBytes: Readonly<Record<PacketKind, number>>;
  /** Packets by what most of their bytes are for. */
  readonly packets: Readonly<Record<PacketKind, number>>;
  readonly streamBytes: number;
}

/** Counts the traffic of a cluster. */
export class TrafficMeter {
  readonly #reader: PacketReader;
  #packetBytes = emptyKinds();
  #packets = emptyKinds();
  #streamBytes = 0;

  constructor(options: PacketReaderOptions) {
    this.#reader = new PacketReader(options);
  }

  /** A packet was sent. */
  packet(datagram: Uint8Array): void {
    const { bytes } = this.#reader.read(datagram);
    let main: PacketKind = 'other';
    for (const kind of PACKET_KINDS) {
      this.#packetBytes[kind] += bytes[kind];
      if (bytes[kind] > bytes[main]) main = kind;
    }
    this.#packets[main] += 1;
  }

  /** Wraps a transport to count the streams that it dials. */
  metered(transport: Transport): Transport {
    return {
      listen: (options, handlers, done) => {
        transport.listen(options, handlers, done);
      },
      sendPacket: (to, bytes, done) => {
        transport.sendPacket(to, bytes, done);
      },
      dial: (to, handlers) => {
        const connection = transport.dial(to, {
          ...handlers,
          onData: (bytes) => {
            this.#streamBytes += bytes.length;
            handlers.onData(bytes);
          },
          onDrain: () => handlers.onDrain?.(),
          onEnd: () => handlers.onEnd?.(),
          onClose: (error) => {
            handlers.onClose(error);
          },
        });
        return {
          remote: connection.remote,
          write: (bytes) => {
            this.#streamBytes += bytes.length;
            return connection.write(bytes);
          },
          end: () => connection.end(),
          destroy: () => connection.destroy(),
        };
      },
      interfaceAddresses: () => transport.interfaceAddresses(),
      isSimulated: transport.isSimulated === true,
      close: (done) => {
        transport.close(done);
      },
    };
  }

  /** Resets all counts. */
  reset(): void {
    this.#packetBytes = emptyKinds();
    this.#packets = emptyKinds();
    this.#streamBytes = 0;
  }

  /** Returns a copy of the counts. */
  traffic(): Traffic {
    return {
      packetBytes: { ...this.#packetBytes },
      packets: { ...this.#packets },
      streamBytes: this.#streamBytes,
    };
  }
}
