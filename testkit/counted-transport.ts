import type { Address, StreamConnection, Transport } from '../src/runtime/index.ts';

/** Hears of a packet, a dial or a write to a connection. The bytes include the headers of IP, UDP and TCP. */
export type OnSend = (kind: 'packet' | 'dial' | 'write', to: Address, bytes: number) => void;

const [UDP_HEADER_BYTES, TCP_HEADER_BYTES] = [28, 52];
/** Three segments open a connection, and four close it. TCP's other acknowledgements are left out. */
const DIAL_BYTES = 7 * TCP_HEADER_BYTES;

/** Wraps a simulated transport, so that it reports what it sends. */
export function countedTransport(transport: Transport, onSend: OnSend): Transport {
  const counted = (connection: StreamConnection): StreamConnection => {
    const write = connection.write.bind(connection);
    connection.write = (bytes) => {
      onSend('write', connection.remote, bytes.length + TCP_HEADER_BYTES);
      return write(bytes);
    };
    return connection;
  };
  return {
    isSimulated: true,
    interfaceAddresses: () => transport.interfaceAddresses(),
    close: (done) => transport.close(done),
    listen: (options, handlers, done) => {
      transport.listen(
        options,
        {
          onPacket: (bytes, from) => handlers.onPacket(bytes, from),
          onStream: (connection) => handlers.onStream(counted(connection)),
        },
        done,
      );
    },
    sendPacket: (to, bytes, done) => {
      onSend('packet', to, bytes.length + UDP_HEADER_BYTES);
      transport.sendPacket(to, bytes, done);
    },
    dial: (to, handlers) => {
      onSend('dial', to, DIAL_BYTES);
      return counted(transport.dial(to, handlers));
    },
  };
}
