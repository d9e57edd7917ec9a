import assert from 'node:assert/strict';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';

import { boundUdpPorts } from '../../../src/runtime/node/transport/bound-ports.ts';
import { NEEDS_LINUX } from '../../support/systems.ts';

const folder = mkdtempSync(join(tmpdir(), 'bound-ports-'));
process.once('exit', () => rmSync(folder, { recursive: true }));

/** Writes a list as Linux does, in which each socket is connected to port 53. */
function listOf(name: string, address: string, ports: readonly number[]): string {
  const lines = ports.map((port, at) => {
    const local = `${address}:${port.toString(16).toUpperCase().padStart(4, '0')}`;
    return `${String(at).padStart(5)}: ${local} ${address}:0035 07`;
  });
  const all = ['   sl  local_address rem_address   st', ...lines];
  writeFileSync(join(folder, name), all.map((line) => `${line.padEnd(127)}\n`).join(''));
  return join(folder, name);
}

test('the bound ports are the local ones of both families, of which IPv6 may be missing', () => {
  const v4 = listOf('udp', '0100007F', [7946, 68]);
  const v6 = listOf('udp6', '0'.repeat(32), [7947]);
  assert.deepEqual(boundUdpPorts(7946, [v4, v6]), new Set([7946, 68, 7947]));
  assert.deepEqual(boundUdpPorts(7946, [v4, join(folder, 'none')]), new Set([7946, 68]));
});

test('a list is not used if it is long, cannot be read, or lacks our own port', () => {
  const many = Array.from({ length: 40 }, (_, at) => 7946 + at);
  const short = listOf('short', '0100007F', [7946]);
  assert.equal(boundUdpPorts(7946, [listOf('long', '0100007F', many)]), null);
  assert.equal(boundUdpPorts(7946, [short, folder]), null);
  assert.equal(boundUdpPorts(7947, [short]), null);
  assert.equal(boundUdpPorts(7946, [join(folder, 'none')]), null);
});

test("a real socket is found in Linux's list", NEEDS_LINUX, async (t) => {
  const socket = createSocket('udp4').bind(0, '127.0.0.1');
  t.after(() => socket.close());
  await once(socket, 'listening');
  const { port } = socket.address();
  // Other programs may make the real list too long, so this keeps only the lines with our port.
  const hex = `:${port.toString(16).toUpperCase().padStart(4, '0')} `;
  const lines = readFileSync('/proc/net/udp', 'latin1').split('\n');
  writeFileSync(join(folder, 'real'), lines.filter((line) => line.includes(hex)).join('\n'));
  assert.equal(boundUdpPorts(port, [join(folder, 'real')])?.has(port), true);
});
