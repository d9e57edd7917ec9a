import { test } from 'node:test';

import { assertComplete } from './assert-complete.ts';
import { REAL_CALLS } from './real-calls.ts';

/* `fake-timers.test.ts` makes these calls. This guard needs the compiler, so it shares the process of the other guards. */

const EXCEPTIONS = {
  "Nest is slow to load, and test/drivers/nestjs/ shows that these use the node's clock":
    'NetworkClient.* NetworkServer.close',
  'it waits for a server, on the same timers as a node': 'Etcd.* Kubernetes.withLock',
  "it waits for a gateway, and an agent uses its platform's timers": 'Agent.request',
};

test('every call that returns a promise has a row', () => {
  assertComplete('promises', REAL_CALLS, EXCEPTIONS);
});
