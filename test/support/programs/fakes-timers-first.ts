// Loads the package while timers are fake, as a test runner's setup file would, and makes calls that return promises.
import { syncBuiltinESMExports } from 'node:module';
import { mock } from 'node:test';

mock.timers.enable();
syncBuiltinESMExports();
const { REAL_CALLS } = await import('../../host/real-calls.ts');
for (const call of Object.values(REAL_CALLS)) await call();
