import { beforeEach } from 'node:test';

import { beginTest } from './probe.ts';

/* Loaded ahead of a test file, it tells the probes the name of each test. */

beforeEach((t) => beginTest(t.name));
