import assert from 'node:assert/strict';
import { test } from 'node:test';

import { encodeCompound, MESSAGE_TYPE } from '../../../src/codec/index.ts';
import { MemberComponents } from '../../../src/cluster/components.ts';
import { resolvePorts } from '../../../src/memberlist/config/ports.ts';
import type { MemberlistOptions } from '../../../src/memberlist/index.ts';
import { resolveMemberlistConfig } from '../../../src/memberlist/index.ts';
import { UserInbox } from '../../../src/memberlist/inbound/user-inbox.ts';
import { SeededRandom } from '../../../src/runtime/index.ts';
import { createMemoryRuntime, MemoryNetwork, VirtualClock } from '../../../src/simulator/index.ts';
import { MemberCluster } from '../../../testkit/memberlists.ts';
import { RawPeer } from '../../../testkit/peers/raw-peer.ts';

const FROM = { host: '10.0.0.2', port: 7946 };
/** The first 16 messages are delivered before a batch of 128 is counted. */
const AT_ONCE = 16 + 128;

/** Builds a compound of user messages that each hold their two-byte index. */
function userMessages(first: number, count: number): Uint8Array {
  return encodeCompound(
    Array.from({ length: count }, (_, i) =>
      Uint8Array.of(MESSAGE_TYPE.user, (first + i) >> 8, (first + i) & 255),
    ),
  );
}

async function flood(
  options: MemberlistOptions,
): Promise<{ log: (number | string)[]; counters: Readonly<Record<string, number>> }> {
  const cluster = new MemberCluster();
  const log: (number | string)[] = [];
  const onUserMessage = (message: Uint8Array): void => {
    log.push(((message[0] ?? 0) << 8) | (message[1] ?? 0));
  };
  const node = await cluster.spawn(options, { delegates: { user: { onUserMessage } } });
  const raw = await RawPeer.start(cluster, { host: '10.0.9.9' });
  node.member.on('join', ({ name }) => log.push(name));
  node.member.on('warning', ({ code, fields }) => log.push(`${code} ${String(fields['option'])}`));
  for (let packet = 0; packet < 20; packet += 1)
    raw.sendMessage(node, userMessages(packet * 250, 250));
  raw.send(node, raw.alive());
  cluster.runFor(10);
  const { counters } = node.member.stats();
  await cluster.close();
  await cluster.settle(raw.close());
  return { log, counters };
}

test('a claim that arrives behind a flood of user messages overtakes all but one slice', async () => {
  const { log, counters } = await flood({});
  const at = log.indexOf('raw');
  const handedBefore = log.slice(0, at).filter((entry) => typeof entry === 'number');
  assert.equal(handedBefore.length, AT_ONCE);
  assert.equal(counters['messages.slices'], 8, 'the rest came 128 at a time');
});

test('a full message queue drops the oldest and warns once', async () => {
  const { log, counters } = await flood({});
  const handed = log.filter((entry) => typeof entry === 'number');
  assert.equal(handed.length, AT_ONCE + 1024);
  assert.equal(counters['messages.dropped'], 5000 - AT_ONCE - 1024);
  assert.deepEqual(
    handed.slice(AT_ONCE),
    Array.from({ length: 1024 }, (_, i) => 5000 - 1024 + i),
  );
  const told = log.filter((entry) => String(entry).startsWith('WARN'));
  assert.deepEqual(told, ['WARN_LIMIT limits.maxWaitingUserMessages']);
  const wider = await flood({ limits: { maxWaitingUserMessages: 5000 } });
  assert.equal(wider.counters['messages.dropped'], undefined);
  assert.equal(wider.log.length, 5001);
});

test('lifo order delivers the newest queued message first', async () => {
  const { log } = await flood({ userMessageOrder: 'lifo' });
  const handed = log.filter((entry) => typeof entry === 'number');
  assert.deepEqual(handed.slice(0, 3), [0, 1, 2], 'what need not wait comes as it came');
  assert.deepEqual(handed.slice(AT_ONCE, AT_ONCE + 3), [4999, 4998, 4997]);
});

/** Creates a standalone handoff that records the sizes of delivered messages. */
function handoffAlone(): { handoff: UserInbox; handed: number[]; clock: VirtualClock } {
  const clock = new VirtualClock();
  const handed: number[] = [];
  const network = new MemoryNetwork({ clock, random: new SeededRandom(1) });
  const runtime = createMemoryRuntime({ network, host: '10.0.0.1', seed: 1 });
  const onUserMessage = (message: Uint8Array): void => {
    handed.push(message.length);
  };
  const config = resolveMemberlistConfig({});
  const context = new MemberComponents(config, resolvePorts(runtime), { user: { onUserMessage } });
  return { handoff: new UserInbox(context), handed, clock };
}

test('messages within the per-turn limit are delivered without queueing', () => {
  const { handoff, handed, clock } = handoffAlone();
  for (let turn = 0; turn < 50; turn += 1) {
    for (let i = 0; i < 128; i += 1) handoff.push(new Uint8Array(1), FROM);
    assert.equal(handed.length, 128 * (turn + 1));
    clock.runFor(0);
  }
  for (let i = 0; i <= AT_ONCE; i += 1) handoff.push(new Uint8Array(2), FROM);
  assert.equal(handed.length, 128 * 50 + AT_ONCE);
  clock.runFor(0);
  assert.equal(handed.length, 128 * 50 + AT_ONCE + 1);
});

test('the queue is also bounded in bytes, and nothing is delivered after stop', () => {
  const { handoff, handed, clock } = handoffAlone();
  for (let i = 0; i < AT_ONCE; i += 1) handoff.push(new Uint8Array(1), FROM);
  for (let i = 1; i <= 40; i += 1) handoff.push(new Uint8Array(1_000_000 + i), FROM);
  clock.runFor(0);
  assert.equal(handed.length, AT_ONCE + 16);
  assert.equal(handed[AT_ONCE], 1_000_025, 'the oldest of those that waited are gone');
  for (let i = 0; i < AT_ONCE + 2; i += 1) handoff.push(new Uint8Array(7), FROM);
  const { length } = handed;
  handoff.stop();
  clock.runFor(10);
  assert.equal(handed.length, length);
});
