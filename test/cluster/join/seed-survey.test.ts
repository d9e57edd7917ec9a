import assert from 'node:assert/strict';
import { test } from 'node:test';

import { bootstrapBlockers } from '../../../src/cluster/join/bootstrap-blockers.ts';
import { SeedSurvey } from '../../../src/cluster/join/seed-survey.ts';
import { TimeoutError, TransportError } from '../../../src/runtime/index.ts';

const OWN = { host: '10.0.0.1', port: 7947 };
const timeout = new TimeoutError('ERR_TIMEOUT', 'timed out', { isConnected: true });

for (const [what, onLoopback, kinds] of [
  ['a frozen worker', timeout, ['silentProcess']],
  [
    'a frozen worker whose connection the transport has ended as idle',
    new TransportError('ERR_STREAM_CLOSED', 'closed', { reason: 'idle' }),
    ['silentProcess'],
  ],
  ['only a sidecar', new TransportError('ERR_DIAL_FAILED', 'refused', { reason: 'refused' }), []],
] as const) {
  const verdict = kinds.length > 0 ? 'a silent seed' : 'no silent seed';
  test(`a node's own host is ${verdict} if it has ${what}`, () => {
    const context = {
      config: { bindAddress: null, bindPorts: { from: 7946, to: 7947 } },
      delegates: {},
      local: { address: OWN },
      seedChecks: { seedsChanged: () => undefined },
      table: { memberCount: () => 1, all: () => [{ address: OWN, state: 'alive' }] },
      endpoints: { find: () => undefined },
      localProcesses: { addresses: [], kindOf: () => 'unknown' },
      rejoin: { savedPeers: () => [] },
      ports: { clock: { now: () => 0 } },
    } as unknown as ConstructorParameters<typeof SeedSurvey>[0] &
      Parameters<typeof bootstrapBlockers>[0];
    const survey = new SeedSurvey(context);
    survey.setTargets([OWN.host]);
    survey.contacted({ host: '127.0.0.1', port: 7946 }, onLoopback);
    survey.contacted({ host: OWN.host, port: 7946 }, timeout);
    assert.deepEqual(
      bootstrapBlockers({ ...context, seeds: survey }).map(({ kind }) => kind),
      kinds,
    );
  });
}
