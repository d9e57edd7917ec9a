import type { Address, StreamHandlers, Transport } from '../../src/runtime/index.ts';

/*
 * A transport that records outgoing traffic for later replay.
 */

/** One recorded packet or request. */
export interface Recorded {
  readonly to: Address;
  readonly bytes: Uint8Array;
}

/** Wraps a transport to record its packets and the requests on streams that it dials. */
export function recordedTransport(transport: Transport): {
  readonly transport: Transport;
  readonly packets: Recorded[];
  readonly requests: () => Recorded[];
} {
  const packets: Recorded[] = [];
  const streams: { readonly to: Address; readonly chunks: Uint8Array[] }[] = [];
  return {
    transport: {
      listen: (options, handlers, done) => {
        transport.listen(options, handlers, done);
      },
      sendPacket: (to, bytes, done) => {
        packets.push({ to, bytes: bytes.slice() });
        transport.sendPacket(to, bytes, done);
      },
      dial: (to: Address, handlers: StreamHandlers) => {
        const connection = transport.dial(to, handlers);
        const chunks: Uint8Array[] = [];
        streams.push({ to, chunks });
        return {
          remote: connection.remote,
          write: (bytes) => {
            chunks.push(bytes.slice());
            return connection.write(bytes);
          },
          end: () => {
            connection.end();
          },
          destroy: () => {
            connection.destroy();
          },
        };
      },
      interfaceAddresses: () => transport.interfaceAddresses(),
      isSimulated: transport.isSimulated === true,
      close: (done) => {
        transport.close(done);
      },
    },
    packets,
    requests: () =>
      streams.map(({ to, chunks }) => ({ to, bytes: new Uint8Array(Buffer.concat(chunks)) })),
  };
}
