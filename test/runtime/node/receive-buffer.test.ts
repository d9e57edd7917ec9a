import assert from 'node:assert/strict';
import { test } from 'node:test';

import {
  enlargeReceiveBuffer,
  warnIfBufferSmall,
} from '../../../src/runtime/node/transport/receive-buffer.ts';
import { recordingLogger } from '../../support/ports/recording-logger.ts';

/** A socket capped at `mostBytes`: silently as on Linux, or with an error as on other systems. */
function socketOn(mostBytes: number, refuses: boolean): Parameters<typeof enlargeReceiveBuffer>[0] {
  let size = 65_536;
  return {
    getRecvBufferSize: () => size,
    setRecvBufferSize: (wanted) => {
      if (refuses && wanted > mostBytes) throw new Error('ENOBUFS');
      size = Math.min(wanted, mostBytes);
    },
  };
}

test('the receive buffer is as large as the system allows', () => {
  assert.equal(enlargeReceiveBuffer(socketOn(8_000_000, false)), 2_097_152);
  assert.equal(enlargeReceiveBuffer(socketOn(212_992, false)), 212_992);
  assert.equal(enlargeReceiveBuffer(socketOn(600_000, true)), 524_288);
});

test('a system limit is logged once per process, with the setting to change', () => {
  const logger = recordingLogger();
  warnIfBufferSmall(2_097_152, logger);
  assert.deepEqual(logger.lines, []);
  warnIfBufferSmall(425_984, logger);
  warnIfBufferSmall(425_984, logger);
  assert.equal(logger.lines.length, 1);
  assert.match(JSON.stringify(logger.lines), /425984.*net\.core\.rmem_max/);
});
