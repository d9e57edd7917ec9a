import assert from 'node:assert/strict';
import { test } from 'node:test';

import { firstNameServer, searchedNames } from '../../../../src/runtime/node/names/resolv-conf.ts';

test('the first name server of a resolv.conf is found, with or without a port', () => {
  const cases: [string, { host: string; port: number } | null][] = [
    ['nameserver 10.0.0.2\nnameserver 10.0.0.3\n', { host: '10.0.0.2', port: 53 }],
    [
      '# nameserver 1.1.1.1\n;nameserver 2.2.2.2\nsearch x\n\tnameserver\t10.0.0.2 # us\n',
      { host: '10.0.0.2', port: 53 },
    ],
    ['nameserver 10.0.0.2:5353', { host: '10.0.0.2', port: 5353 }],
    ['nameserver fd00::53\n', { host: 'fd00::53', port: 53 }],
    ['nameserver [fd00::53]:5353\n', { host: 'fd00::53', port: 5353 }],
    ['nameserver fe80::1%eth0\r\n', { host: 'fe80::1%eth0', port: 53 }],
    ['nameserver dns.internal\nnameserver 10.0.0.3\n', null],
    ['nameserver 10.0.0.2:70000', null],
    ['nameserver 10.0.0.2:0', null],
    ['nameserver\n10.0.0.2\n', null],
    ['search nameserver 10.0.0.2\n', null],
    ['', null],
  ];
  for (const [text, server] of cases) assert.deepEqual(firstNameServer(text), server, text);
});

test('a name is tried under the search domains first, unless it has enough dots', () => {
  const text = 'domain old\r\nsearch prod.svc svc .\r\noptions timeout:1 ndots:2\r\n';
  assert.deepEqual(searchedNames('a.b', text), ['a.b.prod.svc', 'a.b.svc', 'a.b']);
  assert.deepEqual(searchedNames('a.b.c', text), ['a.b.c', 'a.b.c.prod.svc', 'a.b.c.svc']);
  assert.deepEqual(searchedNames('a.', text), ['a.']);
  assert.deepEqual(searchedNames('a', ''), ['a']);
});
