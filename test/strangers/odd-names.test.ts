// A member can choose any name. Its control characters must not clear the operator's screen or forge
// a log line.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Logger } from '../../src/runtime/index.ts';
import { ConfigError, printable, StateError } from '../../src/runtime/index.ts';
import { createMemoryRuntime } from '../../src/simulator/index.ts';
import { RawPeer } from '../../testkit/peers/raw-peer.ts';
import { MemberCluster } from '../../testkit/memberlists.ts';

const ODD = 'evil\u001b[2J\nERROR disk full\u2028\u202e\u0007';
const UNPRINTABLE = /[\p{C}\p{Zl}\p{Zp}]/u;

// @shows malicious-3
test('member names are escaped in warnings, errors and logs, but not in data', async () => {
  const cluster = new MemberCluster();
  const host = '10.0.7.1';
  const lines: string[] = [];
  const keep = (fields: object, text: string): void => {
    lines.push(text, ...Object.values(fields).filter((value) => typeof value === 'string'));
  };
  const logger: Logger = { debug: keep, info: keep, warn: keep, error: keep };
  const runtime = createMemoryRuntime({ network: cluster.network, host, seed: 7, logger });
  const { member } = await cluster.spawn({ runtime }, { host });
  const warnings: string[] = [];
  member.on('warning', ({ message }) => warnings.push(message));
  const odd = await RawPeer.start(cluster, { host: '10.9.0.1', name: ODD });
  odd.send({ host }, odd.alive({ metadata: new Uint8Array(3000) }));
  odd.send({ host }, { type: 'suspect', node: ODD, from: ODD, incarnation: 1 });
  cluster.runFor(20);
  assert.equal(member.member(ODD)?.name, ODD);
  const unanswered = member.ping(ODD).catch((error: unknown) => String(error));
  const error = await cluster.settle(unanswered);
  cluster.runFor(30_000);
  const shown = [...warnings, ...lines, error as string];
  assert.ok(warnings.some((text) => text.includes('evil\\u{1b}[2J\\u{a}ERROR disk full')));
  assert.match(error as string, /evil\\u\{1b\}/);
  assert.ok(lines.some((text) => text.includes('evil')));
  assert.deepEqual(
    shown.filter((text) => UNPRINTABLE.test(text)),
    [],
  );
  await cluster.close();
  await cluster.settle(odd.close());
});

test('control characters cannot add lines to an error message', () => {
  assert.equal(new StateError('ERR_LEFT', 'a\nb').message, 'a\\u{a}b');
  assert.equal(new StateError('ERR_LEFT', ['a', 'b\u0000']).message, 'a\nb\\u{0}');
  const problem = { path: 'x', value: 1, rule: 'two' };
  assert.equal(new ConfigError([problem]).message.split('\n').length, 2);
  assert.equal(printable('Zoë, 北京 — 👩'), 'Zoë, 北京 — 👩');
});
