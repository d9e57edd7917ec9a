import assert from 'node:assert/strict';

import { NodeTransport } from '../../../src/runtime/node/index.ts';
import { runReal } from '../drivers.ts';
import { TestCluster } from '../ports/transport-harness.ts';

/*
 * A child process of the Node transport test. It uses and closes two transports, prints any handles
 * still open, and must then exit by itself.
 */

const cluster = new TestCluster({
  host: '127.0.0.1',
  create: () => new NodeTransport(),
  run: runReal,
  settle: async () => undefined,
  problems: () => [],
});
const [a, b] = [await cluster.start(), await cluster.start()];
const kept = a.dial(b.address);
a.transport.sendPacket(b.address, new Uint8Array(10));
await runReal(() => b.accepted.length === 1 && kept.has('open'));
await cluster.closeAll();
assert.ok(kept.isClosed);
const held = process.getActiveResourcesInfo().filter((kind) => /tcp|udp|timeout/i.test(kind));
console.log(JSON.stringify(held));
