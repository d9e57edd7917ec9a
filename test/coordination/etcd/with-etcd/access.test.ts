import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import type { TestContext } from 'node:test';
import { setTimeout as wait } from 'node:timers/promises';

import { encode } from '../../../../src/coordination/etcd/grpc/protobuf.ts';
import type { Etcd, EtcdOptions } from '../../../../src/coordination/etcd/index.ts';
import { etcd } from '../../../../src/coordination/etcd/index.ts';
import { NetworkDB } from '../../../../src/index.ts';
import { GrpcChannel } from '../../../../src/runtime/node/http2/index.ts';
import { Authority } from '../../../support/etcd/certificates.ts';
import type { CertificateFiles } from '../../../support/etcd/certificates.ts';
import { EtcdServer } from '../../../support/etcd/etcd-server.ts';
import { withEtcd } from '../../../support/etcd/with-etcd.ts';
import { temporaryFolder } from '../../../support/temporary-folder.ts';

/*
 * Tests authentication and its error messages.
 */

function store(t: TestContext, url: string, options: EtcdOptions = {}): Etcd {
  const made = etcd(url, options);
  t.after(() => made.close());
  return made;
}

function read({ cert, key }: CertificateFiles): { cert: string; key: string } {
  return { cert: readFileSync(cert, 'utf8'), key: readFileSync(key, 'utf8') };
}

async function refused(asked: Promise<unknown>, message: RegExp): Promise<void> {
  await assert.rejects(asked, { code: 'ERR_STORE_REFUSED', message });
}

/** For a server that is still starting. */
function notYet(error: unknown): null {
  assert.notEqual((error as { code: string }).code, 'ERR_STORE_REFUSED', String(error));
  return null;
}

// @follows ERR_STORE_UNREACHABLE
withEtcd('only client certificates from the right authority are accepted', async (t) => {
  const folder = temporaryFolder(t);
  const [ours, other] = [new Authority(folder, 'ours'), new Authority(folder, 'other')];
  const server = await EtcdServer.start(t, { ca: ours.ca, ...ours.sign('server') });
  const client = read(ours.sign('client'));
  const trusted = store(t, server.url, { ca: ours.pem, ...client });
  while ((await trusted.nodes().catch(notYet)) === null) await wait(10);

  await refused(store(t, server.url, client).nodes(), /unknown authority: give it as ca/);
  await refused(store(t, server.url, { ca: other.pem, ...client }).nodes(), /unknown authority/);
  const stranger = { ca: ours.pem, ...read(other.sign('client')) };
  await refused(store(t, server.url, stranger).nodes(), /refuses the client's certificate/);
  await refused(store(t, server.url, { ca: ours.pem }).nodes(), /refuses the client's certificate/);
  const plain = server.url.replace('https:', 'http:');
  await assert.rejects(store(t, plain).nodes(), {
    code: 'ERR_STORE_UNREACHABLE',
    message: /it may require https/,
  });
  await store(t, plain.replace('http:', 'https:'), { ca: ours.pem, ...client }).nodes();
  const elsewhere = server.url.replace('127.0.0.1', 'localhost');
  await refused(store(t, elsewhere, { ca: ours.pem, ...client }).nodes(), /for another name/);
});

/** Turns passwords on, with a user root. */
async function requirePassword(url: string, password: string): Promise<void> {
  const channel = new GrpcChannel(url, {});
  const two = { one: [1, 'text'], two: [2, 'text'] } as const;
  const steps: [string, string, string][] = [
    ['UserAdd', 'root', password],
    ['RoleAdd', 'root', ''],
    ['UserGrantRole', 'root', 'root'],
    ['AuthEnable', '', ''],
  ];
  for (const [call, one, last] of steps) {
    const answers = channel.exchange({
      path: `/etcdserverpb.Auth/${call}`,
      metadata: {},
      message: call === 'AuthEnable' ? new Uint8Array(0) : encode(two, { one, two: last }),
      staysOpen: false,
      signal: AbortSignal.timeout(10_000),
    });
    for await (const _ of answers) assert.ok(_.length > 0);
  }
  channel.close();
}

withEtcd('a wrong or missing password is refused, and a lost token is renewed', async (t) => {
  const server = await EtcdServer.start(t);
  const early = store(t, server.url, { user: 'root', password: 'right' });
  assert.equal((await early.nodes()).length, 0, 'no password is needed yet');
  await requirePassword(server.url, 'right');
  const right = store(t, server.url, { user: 'root', password: 'right' });
  assert.equal((await right.nodes()).length, 0);
  assert.equal((await early.nodes()).length, 0);

  const wrong = store(t, server.url, { user: 'root', password: 'wrong' });
  await refused(wrong.nodes(), /authentication failed/);
  await refused(store(t, server.url).nodes(), /requires a user and a password/);
  const db = await NetworkDB.create({ bindAddress: '127.0.0.1', bindPort: 0 });
  t.after(() => db.close());
  await refused(db.join(wrong.seeds()), /authentication failed/);

  await server.kill();
  server.run();
  while ((await right.nodes().catch(notYet)) === null) await wait(10);
});
