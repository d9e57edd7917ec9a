import assert from 'node:assert/strict';
import { constants } from 'node:http2';
import type { TestContext } from 'node:test';
import { test } from 'node:test';
import { setTimeout as wait } from 'node:timers/promises';

import { EtcdClient } from '../../../src/coordination/etcd/grpc/client.ts';
import type { GossipError } from '../../../src/index.ts';
import { nodeClock } from '../../../src/runtime/node/index.ts';
import type { Reply } from '../../support/etcd/grpc-server.ts';
import { begin, grpc, http, serve, succeed } from '../../support/etcd/grpc-server.ts';
import { slow } from '../../support/slow.ts';

/*
 * When the client tries again. The rules are those of etcd's Go client (retry.go, retry_interceptor.go)
 * and of gRPC (its mapping of HTTP statuses, and transparent retries).
 */

/** Two endpoints that succeed, except for the very first call. `seen` gets the name of each that is called. */
async function pair(t: TestContext, first: Reply): Promise<{ rpc: EtcdClient; seen: string[] }> {
  const seen: string[] = [];
  const endpoints: string[] = [];
  for (const name of ['a', 'b']) {
    const reply: Reply = (stream) => (seen.push(name) === 1 ? first : succeed)(stream);
    endpoints.push((await serve(t, reply)).url);
  }
  const rpc = new EtcdClient(nodeClock(), { endpoints });
  t.after(() => rpc.close());
  return { rpc, seen };
}

/** A first reply, and what a read and a write then do: the endpoints called, or the error. */
const RULES: readonly (readonly [string, Reply, string, string])[] = [
  ['a refused stream', (stream) => stream.close(constants.NGHTTP2_REFUSED_STREAM), 'aa', 'aa'],
  [
    'a reset stream',
    (stream) => stream.close(constants.NGHTTP2_INTERNAL_ERROR),
    'aa',
    'UNREACHABLE?',
  ],
  ['a lost connection', (stream) => stream.session?.destroy(), 'aa', 'UNREACHABLE?'],
  ['HTTP 429', http(429), 'ab', 'ab'],
  ...[500, 502, 503, 504].map(
    (code) => [`HTTP ${code}`, http(code), 'ab', 'UNREACHABLE?'] as const,
  ),
  ['HTTP 403', http(403), 'ab', 'ab'],
  ['UNAVAILABLE', grpc(14, 'closing'), 'ab', 'UNREACHABLE?'],
  ['CANCELLED', grpc(1, 'context canceled'), 'ab', 'UNREACHABLE?'],
  ['DEADLINE_EXCEEDED', grpc(4, 'context deadline exceeded'), 'ab', 'UNREACHABLE?'],
  ['no leader', grpc(14, 'etcdserver: no leader'), 'ab', 'ab'],
  ['no leader, from grpc-proxy', grpc(2, 'etcdserver: no leader'), 'ab', 'ab'],
  ['a new leader', grpc(14, 'etcdserver: leader changed'), 'aa', 'NO_QUORUM?'],
  ['a timeout', grpc(14, 'etcdserver: request timed out'), 'ab', 'NO_QUORUM?'],
  ['overload', grpc(8, 'etcdserver: too many requests'), 'ab', 'ab'],
  ['a learner', grpc(9, 'etcdserver: rpc not supported for learner'), 'ab', 'ab'],
  ['an expired token', grpc(16, 'etcdserver: invalid auth token'), 'aa', 'aa'],
  ['a change of roles', grpc(3, 'etcdserver: revision of auth store is old'), 'aa', 'aa'],
  ['a full database', grpc(8, 'etcdserver: mvcc: database space exceeded'), 'FAILED', 'FAILED?'],
];

slow('reads are repeated after an outage, and writes only if they were not applied', async (t) => {
  for (const [name, reply, ...expected] of RULES) {
    const outcomes: string[] = [];
    for (const call of ['range', 'txn'] as const) {
      const { rpc, seen } = await pair(t, reply);
      const outcome = await rpc.call(call, {}).then(
        () => seen.join(''),
        (error: unknown) => {
          assert.equal(seen.length, 1, name);
          const { code, fields } = error as GossipError;
          return code.replace('ERR_STORE_', '') + (fields['mayHaveHappened'] === true ? '?' : '');
        },
      );
      outcomes.push(outcome);
    }
    assert.deepEqual(outcomes, expected, name);
  }
});

test('the client offers windows of megabytes, so a listing needs few round trips', async (t) => {
  let windows: (number | undefined)[] = [];
  const { rpc } = await pair(t, (stream) => {
    const { session } = stream;
    session?.ping(() => {
      session.ping(() => {
        windows = [session.remoteSettings.initialWindowSize, session.state.remoteWindowSize];
        succeed(stream);
      });
    });
  });
  await rpc.call('range', {});
  assert.deepEqual(windows, [4 * 2 ** 20, 16 * 2 ** 20]);
});

slow('an answer that keeps coming may take longer than the time limit of a call', async (t) => {
  const { rpc, seen } = await pair(t, (stream) => {
    begin(stream);
    void (async () => {
      for (let at = 0; at < 5; at += 1) await wait(700, stream.write(Buffer.alloc(1)));
      stream.end();
    })();
  });
  await rpc.call('range', {});
  assert.deepEqual(seen, ['a']);
});
