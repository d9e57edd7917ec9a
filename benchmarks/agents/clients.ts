import { WebSocket } from 'ws';

import type { Agent } from '../../src/add-ons/agent/index.ts';
import { connectAgent } from '../../src/add-ons/agent/index.ts';

/* The clients of both sides. They stay connected and receive increasing numbers. */

/** One client. */
export interface BenchClient {
  /** How many times it has connected. */
  readonly connections: number;
  /** The last number that it received. */
  readonly received: number;
  close(): void;
}

/** An agent that knows these gateways. */
export function agentClient(id: string, gateways: readonly string[]): BenchClient {
  const agent: Agent = connectAgent({ gateways, token: id, WebSocket });
  const news = agent.table<string>('news');
  let connections = 0;
  agent.listen((event) => {
    if (event.kind === 'status' && event.status === 'connected') connections += 1;
  });
  return {
    get connections() {
      return connections;
    },
    get received() {
      return Number.parseInt(news.get('last') ?? '0');
    },
    close: () => {
      agent.close();
    },
  };
}

/** A minimal socket.io client: Engine.IO version 4 over WebSocket. */
export function socketIoClient(url: string): BenchClient {
  const socket = new WebSocket(url);
  const client = {
    connections: 0,
    received: 0,
    close: () => {
      socket.close();
    },
  };
  socket.on('error', () => undefined);
  socket.on('message', (data) => {
    const text = data.toString();
    if (text.startsWith('0')) socket.send('40');
    else if (text === '2') socket.send('3');
    else if (text.startsWith('40')) client.connections += 1;
    else if (text.startsWith('42'))
      client.received = Number.parseInt((JSON.parse(text.slice(2)) as [string, string])[1]);
  });
  return client;
}
