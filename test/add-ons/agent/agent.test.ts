import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Agent, AgentOptions } from '../../../src/add-ons/agent/agent.ts';
import { startAgent } from '../../../src/add-ons/agent/agent.ts';
import type { AgentSocket } from '../../../src/add-ons/agent/ports.ts';

/*
 * The agent alone, with fake sockets and timers.
 */

class TestSocket implements AgentSocket {
  onopen: AgentSocket['onopen'] = null;
  onmessage: AgentSocket['onmessage'] = null;
  onclose: AgentSocket['onclose'] = null;
  onerror: AgentSocket['onerror'] = null;
  readonly url: string;
  readonly sent: string[] = [];

  constructor(url: string) {
    this.url = url;
  }

  send(text: string): void {
    this.sent.push(text);
  }

  close(): void {
    this.onclose = null;
  }

  receive(message: object): void {
    this.onmessage?.({ data: JSON.stringify(message) });
  }
}

interface Pending {
  readonly ms: number;
  readonly run: () => void;
}

function started(options: AgentOptions): {
  agent: Agent;
  sockets: TestSocket[];
  pending: Set<Pending>;
  printed: unknown[];
} {
  const sockets: TestSocket[] = [];
  const pending = new Set<Pending>();
  const printed: unknown[] = [];
  const agent = startAgent(options, {
    open: (url) => {
      const socket = new TestSocket(url);
      sockets.push(socket);
      return socket;
    },
    after: (ms, run) => {
      const timer = { ms, run };
      pending.add(timer);
      return () => pending.delete(timer);
    },
    random: () => 0.99,
    inContext: (callback) => callback,
    print: (problem) => printed.push(problem),
  });
  return { agent, sockets, pending, printed };
}

test('an agent sends its token only to allowed hosts, and only over TLS', async () => {
  const token = 'secret';
  const { sockets, pending } = started({ gateways: ['wss://gw.example.com/'], token });
  const forged = [
    'wss://evil.test/',
    'ws://gw.example.com/',
    'wss://gw.example.com.evil.test/',
    'no URL',
  ];
  for (let dial = 0; dial < 10; dial += 1) {
    const socket = sockets.at(-1)!;
    assert.equal(socket.url, 'wss://gw.example.com/');
    socket.onopen?.(undefined as never);
    await Promise.resolve();
    await Promise.resolve();
    assert.match(socket.sent[0]!, /"token":"secret"/);
    socket.receive({ gateways: forged.map((url) => ({ url, weight: 1_000 })) });
    socket.receive({ next: 5_000, spread: 0 });
    socket.onclose?.({ code: 1006, reason: '' });
    const [next] = pending;
    pending.clear();
    next!.run();
  }
  assert.equal(sockets.length, 11);
  for (const gateways of [
    ['ws://gw.example.com/'],
    ['ws://127.example.com/'],
    ['https://x.test/'],
    ['no URL'],
    [],
  ]) {
    assert.throws(() => started({ gateways, token }), { code: 'ERR_ARGUMENT_INVALID' });
  }
  const below = started({
    gateways: ['wss://a.example.com/'],
    allowedHosts: ['*.example.com'],
    token,
  });
  below.sockets[0]!.receive({ gateways: [{ url: 'wss://b.example.com/', weight: 1 }] });
  below.sockets[0]!.onclose?.({ code: 1006, reason: '' });
  [...below.pending][0]!.run();
  assert.equal(below.sockets[1]!.url, 'wss://b.example.com/');
  assert.equal(started({ gateways: ['ws://127.0.0.1:80/'], token }).sockets.length, 1);
});

test('the backoff and the connect timeout grow with each failure', () => {
  const { sockets, pending } = started({ gateways: ['wss://gw.example.com/'] });
  const timeouts: number[] = [];
  const pauses: number[] = [];
  for (let dial = 0; dial < 12; dial += 1) {
    timeouts.push([...pending][0]!.ms);
    sockets.at(-1)!.onclose?.({ code: 1006, reason: '' });
    const [pause] = pending;
    pauses.push(Math.round(pause!.ms / 0.99));
    pending.clear();
    pause!.run();
  }
  assert.deepEqual(timeouts.slice(0, 6), [5_000, 10_000, 20_000, 40_000, 80_000, 80_000]);
  assert.deepEqual(pauses.slice(0, 4), [100, 200, 400, 800]);
  assert.equal(pauses.at(-1), 30_000);
});

test('the first reconnect waits a random part of the window that the gateway sent', () => {
  const { sockets, pending } = started({ gateways: ['wss://gw.example.com/'] });
  sockets[0]!.receive({ next: 5_000, spread: 2_000 });
  sockets[0]!.onclose?.({ code: 1006, reason: '' });
  assert.equal([...pending][0]!.ms, 1_980);
});

test('an agent avoids the gateway it just lost, and falls back to its configured URLs', () => {
  const [seed, a, b] = ['seed', 'a', 'b'].map((path) => `wss://gw.example.com/${path}`);
  const { sockets, pending } = started({ gateways: [seed!] });
  sockets[0]!.receive({ gateways: [a, b].map((url) => ({ url, weight: 1 })) });
  for (let dial = 0; dial < 3; dial += 1) {
    sockets.at(-1)!.onclose?.({ code: 1006, reason: '' });
    [...pending][0]!.run();
  }
  assert.deepEqual(
    sockets.map(({ url }) => url),
    [seed, b, a, seed],
  );
});

test('an expired token closes the agent, unless a function supplies a new one', async () => {
  const refusal = { code: 4403, reason: 'ERR_AGENT_REFUSED' };
  const gateways = ['wss://gw.example.com/'];
  const fixed = started({ gateways, token: 'old' });
  fixed.sockets[0]!.onclose?.(refusal);
  assert.equal(fixed.agent.status, 'closed');
  assert.equal(fixed.pending.size, 0);
  await assert.rejects(fixed.agent.request('x'), { code: 'ERR_CLOSED' });
  let count = 0;
  const renewed = started({ gateways, token: () => `t${(count += 1)}` });
  for (const expected of ['t1', 't2']) {
    const socket = renewed.sockets.at(-1)!;
    socket.onopen?.(undefined as never);
    await new Promise((resolve) => setImmediate(resolve));
    assert.match(socket.sent[0]!, new RegExp(`"token":"${expected}"`));
    socket.onclose?.(refusal);
    [...renewed.pending][0]!.run();
  }
  assert.equal(renewed.agent.status, 'connecting');
});

test('a listener that throws stops neither waiting requests nor the reconnect', async () => {
  const { agent, sockets, pending, printed } = started({ gateways: ['wss://gw.example.com/'] });
  const answer = agent.request('x');
  agent.listen(() => assert.fail('listener'));
  sockets[0]!.receive({ next: 5_000 });
  assert.deepEqual(sockets[0]!.sent, ['{"ask":1,"body":"x"}']);
  sockets[0]!.onclose?.({ code: 1006, reason: '' });
  await assert.rejects(answer, { code: 'ERR_REQUEST_LOST' });
  [...pending][0]!.run();
  assert.equal(sockets.length, 2);
  assert.match(printed.join(), /listener.*listener/);
});

test('a table that the new gateway does not send is emptied at the first heartbeat', () => {
  const { agent, sockets, pending } = started({ gateways: ['wss://gw.example.com/'] });
  for (const table of ['kept', 'revoked']) sockets[0]!.receive({ table, all: [['a', 1]] });
  sockets[0]!.onclose?.({ code: 1006, reason: '' });
  [...pending][0]!.run();
  sockets[1]!.receive({ next: 5_000 });
  assert.equal(agent.table('kept').size, 1);
  sockets[1]!.receive({ table: 'kept', all: [['a', 1]] });
  sockets[1]!.receive({ next: 5_000 });
  assert.deepEqual([agent.table('kept').size, agent.table('revoked').size], [1, 0]);
});

test('a frame above the size limit closes the agent with a code', async () => {
  const { agent, sockets, pending } = started({ gateways: ['wss://gw.example.com/'] });
  const answer = agent.request('x');
  sockets[0]!.onclose?.({ code: 1009, reason: '' });
  assert.equal(pending.size, 0);
  await assert.rejects(answer, { code: 'ERR_MESSAGE_TOO_LARGE' });
});

test('a failed dial is reported once, and tried again', () => {
  const { agent, sockets, pending } = started({ gateways: ['wss://gw.example.com/'] });
  const codes: unknown[] = [];
  agent.listen((event) => codes.push('error' in event && event.error.code));
  sockets[0]!.onerror?.({ error: new Error('refused') } as never);
  sockets[0]!.onclose?.({ code: 1006, reason: '' });
  assert.deepEqual([codes, pending.size], [['ERR_DIAL_FAILED'], 1]);
  [...pending][0]!.run();
  assert.equal(sockets.length, 2);
});
