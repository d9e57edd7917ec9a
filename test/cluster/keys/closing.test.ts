import assert from 'node:assert/strict';
import { test } from 'node:test';

import { sendRefusalNotice } from '../../../src/memberlist/streams/cli-refusal-notice.ts';
import { MemoryFiles } from '../../../src/simulator/index.ts';
import { KeyCluster } from '../../support/key-cluster.ts';
import { NEW, OLD, R1 } from '../../support/key-events.ts';

/* A timer that outlives `close()` would keep the process from ending. */

test('a member keeps no timer after close, whatever it was doing about keys', async () => {
  const cluster = new KeyCluster();
  const encryption = { rotateEveryMs: 60_000 };
  const node = await cluster.start([OLD], { encryption, files: new MemoryFiles() });
  const { member, runtime } = node;
  await cluster.start([OLD], { seed: node });
  const stranger = await cluster.start([R1]);
  member.keyring.add(NEW.bytes);
  await cluster.settle(member.rotateKey({ revoke: false }));

  // A retirement is due, a rotation waits, a request for the current key is open, and a warning is pending.
  cluster.loses = () => true;
  member.keyring.remove(NEW.bytes);
  const calls = Promise.allSettled([
    member.rotateKey({ revoke: false }),
    member.join([stranger.host]),
    stranger.member.join([node.host]),
  ]);
  cluster.runFor(100);
  await cluster.settle(member.close());
  assert.equal(runtime.held()['timers'], 0);
  await cluster.close();
  await calls;
});

test('every method of the keyring throws after close', async () => {
  const cluster = new KeyCluster();
  const { keyring } = (await cluster.start([OLD, NEW])).member;
  await cluster.close();
  for (const call of [
    () => keyring.add(R1.bytes),
    () => keyring.use(NEW.bytes),
    () => keyring.remove(NEW.bytes),
    () => keyring.replaceKeys([NEW.bytes], NEW.bytes),
    () => keyring.list(),
  ]) {
    assert.throws(call, { code: 'ERR_CLOSED' });
  }
});

test("a member keeps no timer after close, just after it has admitted a process and followed a peer's step", async () => {
  const cluster = new KeyCluster();
  const seed = await cluster.start([OLD]);
  await cluster.settle(seed.member.rotateKey({ revoke: false }));
  const { member } = await cluster.start([OLD], { seed });
  cluster.loses = ({ kind }) => kind === 'answer';
  const rotated = assert.rejects(member.rotateKey({ revoke: false }), { code: 'ERR_CLOSED' });
  cluster.runFor(100);
  await cluster.settle(seed.member.close());
  assert.equal(seed.runtime.held()['timers'], 0);
  await cluster.close();
  await rotated;
});

test('a member keeps no timer after close, just after a command has owned up to a wrong key', async () => {
  const cluster = new KeyCluster();
  const { member, runtime } = await cluster.start([OLD]);
  await cluster.settle(member.rotateKey({ revoke: false }));
  const command = await cluster.start([R1]);
  command.member.sendBestEffort(member.localMember, Uint8Array.of(1));
  cluster.runFor(100);
  const ports = { clock: cluster.clock, transport: command.runtime.transport };
  await cluster.settle(sendRefusalNotice({ ports } as never, member.localMember));
  await cluster.settle(member.close());
  assert.equal(runtime.held()['timers'], 0);
  await cluster.close();
});
