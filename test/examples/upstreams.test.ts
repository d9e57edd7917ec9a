import assert from 'node:assert/strict';
import { test } from 'node:test';
import { pathToFileURL } from 'node:url';

/* The pure parts of examples/upstreams. test/apps/proxies runs it with real proxies. */

interface Format {
  render(upstreams: { name: string; addresses: string[] }[]): string;
}

const load = (file: string): Promise<unknown> =>
  import(pathToFileURL(`examples/upstreams/${file}`).href);
const { FORMATS } = (await load('formats.mjs')) as { FORMATS: Record<string, Format> };
const { addressOf, addressesIn } = (await load('addresses.mjs')) as {
  addressOf: (url: unknown) => string | null;
  addressesIn: (text: string, format: Format, service: string) => string[];
};

test('only the IP address and the port of a URL get into a file of upstreams', () => {
  assert.equal(addressOf('http://10.0.0.1'), '10.0.0.1:80');
  assert.equal(addressOf('HTTP://[FD00::1]:3000/'), '[fd00::1]:3000');
  assert.equal(addressOf('http://user:secret@10.0.0.1:81/;\n} server {'), '10.0.0.1:81');
  const hosts = [
    'orders.test',
    '10.0.0.1;',
    '10.0.0.1:80 backup',
    '10.0.0.1:0',
    '10.0.0.1:65536',
    '0.0.0.0',
    '[::]',
  ];
  const others = [undefined, 80, ['http://10.0.0.1'], '', '10.0.0.1:80', 'https://10.0.0.1'];
  for (const url of [...hosts.map((host) => `http://${host}`), ...others])
    assert.equal(addressOf(url), null, String(url));
});

for (const [program, format] of Object.entries(FORMATS)) {
  test(`each service's addresses are read back from a file for ${program}`, () => {
    const upstreams = [
      { name: 'orders.v2', addresses: ['[fd00::1]:81', '10.0.0.1:80'] },
      { name: 'empty', addresses: [] },
      { name: 'orders', addresses: ['10.0.0.2:3000'] },
    ];
    const written = format.render(upstreams);
    for (const text of [written, written.replaceAll('\n', '\r\n')]) {
      for (const { name, addresses } of [...upstreams, { name: 'new', addresses: [] }])
        assert.deepEqual(addressesIn(text, format, name), addresses);
    }
  });
}
