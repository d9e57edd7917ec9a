import type { AnyGatewayOptions } from '../../../testkit/agents/fleet.ts';
import type { GatewayOptions } from '../../../src/add-ons/gateway/gateway.ts';
import { Gateway } from '../../../src/add-ons/gateway/gateway.ts';
import type { TextSocket, TextSocketHandlers } from '../../../src/runtime/index.ts';
import type { World } from '../../../src/simulator/index.ts';

/** A socket that records what it is sent. */
export class TestSocket implements TextSocket {
  waitingBytes = 0;
  readonly sent: string[] = [];
  end = '';
  handlers: TextSocketHandlers | null = null;

  send(text: string | Uint8Array): void {
    this.sent.push(typeof text === 'string' ? text : new TextDecoder().decode(text));
  }

  close(code: number, reason: string): void {
    this.end ||= `${code} ${reason}`;
    this.handlers?.closed(code);
  }

  drop(): void {
    this.end ||= 'dropped';
    this.handlers?.closed(1006);
  }
}

interface TestGateway {
  readonly gateway: Gateway;
  readonly open: (address?: string) => TestSocket;
  /** Opens a socket and sends a valid hello. */
  readonly enter: (id: string) => Promise<TestSocket>;
}

/** Starts a gateway on n1, with a heartbeat of 5 s. */
export async function gatewayOf(
  world: World,
  options: Partial<AnyGatewayOptions> = {},
): Promise<TestGateway> {
  const { db } = world.node('n1');
  const authorize: GatewayOptions['authorize'] = ({ token }) => token;
  const given = { url: 'ws://n1.test/', authorize, heartbeatMs: 5_000, ...options };
  const gateway = new Gateway(await db.joinNetwork('networkdb.agents'), given, () => undefined);
  await world.sleep(200); // Let the gateway push its first list.
  const open = (address = 'one'): TestSocket => {
    const socket = new TestSocket();
    socket.handlers = gateway.accept(socket, {}, { remoteAddress: address });
    return socket;
  };
  const enter = async (id: string): Promise<TestSocket> => {
    const socket = open();
    socket.handlers?.message(JSON.stringify({ hello: { token: id, session: id, dial: 1 } }));
    await world.sleep(1);
    return socket;
  };
  return { gateway, open, enter };
}
