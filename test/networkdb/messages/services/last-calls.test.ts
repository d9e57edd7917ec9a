import assert from 'node:assert/strict';

import type { GossipError, NetworkDB } from '../../../../src/index.ts';
import { utf8 } from '../../../../src/index.ts';
import { slow } from '../../../support/slow.ts';
import { hang, serviceOf, withServers } from './cluster.ts';

slow('a stop waits graceMs for a call, and then still hands over what it wrote', () =>
  withServers([], async (world) => {
    const tableOf = (name: string) =>
      world.node(name).db.network('n')!.table('t', utf8(), { lifetime: 'network' });
    const serving = new AbortController();
    const handler = async (): Promise<string> => {
      serving.abort();
      await world.sleep(27_000);
      tableOf('n2').set('report', 'ready');
      return 'done';
    };
    serviceOf(world, 'n2').serve(handler, { graceMs: 60_000, signal: serving.signal });
    const call = serviceOf(world, 'n1').call('n2');
    await world.sleep(100);
    const beganAt = world.now;
    await world.node('n2').db.stop();
    assert.ok(world.now - beganAt < 28_000);
    assert.deepEqual([await call, tableOf('n1').get('report')], ['done', 'ready']);
  }),
);

interface Ending {
  readonly graceMs?: number;
  readonly timeoutMs?: number;
  readonly end?: (db: NetworkDB) => Promise<void>;
  /** Happens 4 s into the wait. */
  readonly later?: (db: NetworkDB, call: AbortController) => unknown;
}

const ENDINGS: [string, number, Ending][] = [
  ['at the usual time, although another service has a longer grace', 2_500, {}],
  ['with its grace', 6_000, { graceMs: 6_000 }],
  ['at once without any grace', 0, { graceMs: 0 }],
  ['when its caller times out', 4_000, { graceMs: Infinity, timeoutMs: 4_100 }],
  ['when its caller aborts', 4_000, { graceMs: 20_000, later: (_, call) => call.abort() }],
  ['when the node is closed', 4_000, { graceMs: 20_000, later: (db) => db.close() }],
  ['at half of the timeout of leave()', 2_500, { graceMs: 20_000, end: (db) => db.leave() }],
];

for (const [when, waitMs, { graceMs, timeoutMs, end, later }] of ENDINGS) {
  slow(`the wait for a call that hangs ends ${when}`, () =>
    withServers([], async (world) => {
      const [{ db }, call] = [world.node('n2'), new AbortController()];
      db.network('n')!.service('idle').serve(hang, { graceMs: 20_000 });
      serviceOf(world, 'n2').serve(hang, { graceMs });
      const wait = { timeoutMs, signal: call.signal };
      const failed = assert.rejects(serviceOf(world, 'n1').call('n2', 1, wait));
      await world.sleep(100);
      const [beganAt, done] = [world.now, world.sleep(4_000).then(() => later?.(db, call))];
      await (end?.(db) ?? db.stop());
      const tookMs = world.now - beganAt;
      assert.ok(tookMs >= waitMs && tookMs < waitMs + 1_000, `${tookMs} ms`);
      await Promise.all([failed, done]);
    }),
  );
}

slow('ERR_CLOSED says whether the request may have run', () =>
  withServers([], async (world) => {
    const caller = serviceOf(world, 'n1');
    const outcome = (call: Promise<string>): Promise<string> =>
      call.catch((error: unknown) => {
        const { code, fields } = error as GossipError;
        return `${code} ${String(fields['mayHaveRun'])}`;
      });
    serviceOf(world, 'n2').serve(hang);
    world.node('n3').pause(1_000);
    const calls = ['n2', 'n3'].map((name) => outcome(caller.call(name)));
    await world.sleep(100);
    await world.node('n1').db.close();
    assert.deepEqual(await Promise.all([...calls, outcome(caller.callAny())]), [
      'ERR_CLOSED true',
      'ERR_CLOSED false',
      'ERR_CLOSED false',
    ]);
  }),
);
