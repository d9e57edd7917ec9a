import assert from 'node:assert/strict';
import { describe, it } from 'node:test';

import type { Answer } from 'dns-packet';
import { encode } from 'dns-packet';

import type { GossipError } from '../../../../src/runtime/index.ts';
import type { AddressRecord } from '../../../../src/runtime/node/names/dns-message.ts';
import { askOverTcp } from '../../../../src/runtime/node/names/dns-tcp.ts';
import { freePort } from '../../../../testkit/ports.ts';
import { runReal } from '../../../support/drivers.ts';
import type { Behaviour } from '../../../support/ports/name-server.ts';
import {
  a,
  aaaa,
  answering,
  answerTo,
  framed,
  HOST,
  NameServer,
} from '../../../support/ports/name-server.ts';

/*
 * A DNS query over TCP must complete once, in time, with addresses or a typed error, whatever the
 * server does.
 */

type Outcome = { readonly error: GossipError | null; readonly hosts: readonly string[] };

function ask(
  port: number,
  o: { record?: AddressRecord; timeoutMs?: number } = {},
): Promise<Outcome> {
  const { record = 'A', timeoutMs = 5_000 } = o;
  const server = { host: '127.0.0.1', port };
  return new Promise((resolve) => {
    askOverTcp({ server, host: HOST, record, timeoutMs }, (error, { hosts }) => {
      resolve({ error, hosts });
    });
  });
}

describe('a DNS query over TCP', () => {
  it('finds every address of the requested type', async (t) => {
    const many = Array.from({ length: 300 }, (_, i) => a(`10.0.${i >> 8}.${i & 255}`));
    const server = await NameServer.start(t, answering(many, [aaaa('fd00::1')]));
    const { error, hosts } = await ask(server.port);
    assert.equal(error, null);
    assert.deepEqual([hosts.length, hosts[0], hosts[299]], [300, '10.0.0.0', '10.0.1.43']);
    const { hosts: v6 } = await ask(server.port, { record: 'AAAA' });
    assert.deepEqual(v6, ['fd00::1']);
    assert.deepEqual(server.questions, [`A ${HOST}`, `AAAA ${HOST}`]);
  });

  it('accepts a CNAME that the server has resolved, and skips other records', async (t) => {
    const chain: Answer[] = [
      { type: 'CNAME', name: HOST, data: 'real.internal' },
      a('10.0.0.9', 'real.internal'),
      { type: 'TXT', name: HOST, data: 'hello' },
    ];
    const server = await NameServer.start(t, answering(chain, []));
    assert.deepEqual(await ask(server.port), { error: null, hosts: ['10.0.0.9'] });
  });

  it('reads an answer that arrives in chunks', async (t) => {
    const server = await NameServer.start(t, (socket, question) => {
      const bytes = answerTo(question, [a('10.0.0.1')]);
      let at = 0;
      const next = (): void => {
        if (at >= bytes.length) return;
        socket.write(bytes.subarray(at, at + 7), () => setImmediate(next));
        at += 7;
      };
      next();
    });
    assert.deepEqual(await ask(server.port), { error: null, hosts: ['10.0.0.1'] });
  });

  it('gives an empty result if the name is unknown or the server refuses', async (t) => {
    for (const responseCode of [2, 3, 4, 5]) {
      const server = await NameServer.start(t, (socket, question) => {
        socket.write(answerTo(question, [a('10.0.0.1')], { responseCode }));
      });
      assert.deepEqual(await ask(server.port), { error: null, hosts: [] });
    }
  });

  it('fails with a typed error on a truncated or invalid answer', async (t) => {
    const behaviours: [string, Behaviour][] = [
      ['ERR_CODEC_MALFORMED', (s, q) => s.write(answerTo(q, [], { id: (q.id! + 77) & 0xffff }))],
      ['ERR_CODEC_MALFORMED', (s, q) => s.write(framed(encode({ ...q, type: 'query' })))],
      ['ERR_CODEC_TRUNCATED', (s) => s.write(framed(Buffer.alloc(11)))],
      ['ERR_CODEC_TRUNCATED', (s) => s.write(Buffer.alloc(2))],
      ['ERR_CODEC_TRUNCATED', (s) => s.write(framed(Buffer.alloc(40, 0xff)))],
      ['ERR_NAME_LOOKUP', (s, q) => s.end(answerTo(q, [a('10.0.0.1')]).subarray(0, -3))],
      ['ERR_NAME_LOOKUP', (s) => s.end()],
      ['ERR_NAME_LOOKUP', (s) => s.resetAndDestroy()],
    ];
    for (const [code, behave] of behaviours) {
      const server = await NameServer.start(t, behave);
      const { error, hosts } = await ask(server.port);
      assert.deepEqual([error?.code, hosts], [code, []], String(behave));
    }
  });

  it('times out if the server is silent or sends less than it declares', async (t) => {
    const behaviours: Behaviour[] = [
      () => undefined,
      (socket) => socket.write(Buffer.of(0xff, 0xff, 1, 2, 3)),
    ];
    for (const behave of behaviours) {
      const server = await NameServer.start(t, behave);
      const { error, hosts } = await ask(server.port, { timeoutMs: 60 });
      assert.deepEqual([error?.code, hosts], ['ERR_TIMEOUT', []], String(behave));
    }
  });

  it('fails if no server is listening', async () => {
    const port = await freePort();
    assert.equal((await ask(port)).error?.code, 'ERR_NAME_LOOKUP');
  });

  it('drops the connection once it has its answer', async (t) => {
    let closed = 0;
    const server = await NameServer.start(t, (socket, question) => {
      socket.on('close', () => (closed += 1));
      answering([a('10.0.0.1')], [])(socket, question);
    });
    await ask(server.port);
    await runReal(() => closed === 1);
  });
});
