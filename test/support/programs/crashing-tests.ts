import { test } from 'node:test';

/* A group of tests whose process crashes after one of them has failed. */

test('fails', () => Promise.reject(new Error('wrong')));
test('crashes', () =>
  new Promise(() => void setTimeout(() => process.kill(process.pid, 'SIGSEGV'), 200)));
