// What a frozen member costs each call that waits for other members, as docs/reference/waits.md states it.
import assert from 'node:assert/strict';

import type { ChannelOptions } from '../../src/index.ts';
import { utf8 } from '../../src/index.ts';
import type { World } from '../../src/simulator/index.ts';
import type { Store } from '../drivers/express-session/stores.ts';
import { data, promised } from '../drivers/express-session/stores.ts';
import type { Member } from '../networkdb/replication/spread/outboxes/members.ts';
import { withMembers } from '../networkdb/replication/spread/outboxes/members.ts';
import { slow } from '../support/slow.ts';

type Call = () => Promise<unknown>;
/** Prepares a call on the first member, while the third still runs. */
type Prepare = (
  members: [Member, Member, Member, ...Member[]],
  world: World,
) => Call | Promise<Call>;

const NO_WAIT = [0, 50] as const;
const UNTIL_IT_FAILS = [4_000, 8_000] as const;
const about = (ms: number) => [ms, ms + 50] as const;

function plain(call: (member: Member, world: World) => Promise<unknown>): Prepare {
  return ([a], world) =>
    () =>
      call(a, world);
}

function subscribing(options: ChannelOptions): Prepare {
  return async ([a, , c]) => {
    await c.network.channel('news', utf8(), options).publish('hello');
    return () => a.network.channel('news').subscribe(() => undefined).ready;
  };
}

function onSessions(call: (store: Store) => Promise<unknown>): Prepare {
  return async (members) => {
    const [store] = members.map(({ network }) => promised(network));
    await store!.set('known', data('ada'));
    return () => call(store!);
  };
}

async function publishMegabytes({ network }: Member, options: ChannelOptions): Promise<void> {
  const channel = network.channel('news', utf8(), options);
  for (let sent = 0; sent < 6; sent += 1) await channel.send('n3', 'x'.repeat(2 ** 20));
}

const CALLS: Record<string, [readonly [leastMs: number, mostMs: number], Prepare]> = {
  'flush()': [UNTIL_IT_FAILS, plain((a) => a.network.flush())],
  'a flush to a majority': [
    NO_WAIT,
    plain((a) => a.network.flush({ members: 'majority', majorityOf: 3 })),
  ],
  'publish()': [NO_WAIT, plain((a) => a.network.channel('news', utf8()).publish('hello'))],
  'a backlog of messages': [
    UNTIL_IT_FAILS,
    plain((a) => assert.rejects(publishMegabytes(a, {}), { code: 'ERR_SESSION_LOST' })),
  ],
  'a backlog that may be dropped': [NO_WAIT, plain((a) => publishMegabytes(a, { onSlow: 'drop' }))],
  'a subscription': [NO_WAIT, subscribing({})],
  'a subscription to a sender that routes': [UNTIL_IT_FAILS, subscribing({ route: 'watchers' })],
  'call()': [
    UNTIL_IT_FAILS,
    plain((a) => assert.rejects(a.network.service('s', utf8()).call('n3', ''))),
  ],
  'join()': [
    about(1_000),
    plain((a, world) => a.node.db.join(world.nodes.slice(1).map(({ host }) => host))),
  ],
  'joinNetwork()': [
    UNTIL_IT_FAILS,
    async (_, world) => {
      const { db } = await world.spawn({ name: 'next' });
      return () => db.joinNetwork('prod');
    },
  ],
  'the join of another network': [[0, 2_000], plain((a) => a.node.db.joinNetwork('other'))],
  'rotateKey()': [UNTIL_IT_FAILS, plain((a) => a.node.db.rotateKey({ revoke: false }))],
  'stop()': [[0, 2_000], plain((a) => a.node.db.stop())],
  'the save of a session': [about(1_000), onSessions((store) => store.set('known', data('bob')))],
  'a logout': [about(1_250), onSessions((store) => store.destroy('known'))],
  'the lookup of a session': [NO_WAIT, onSessions((store) => store.user('known'))],
  'the lookup of an unknown session': [about(1_000), onSessions((store) => store.user('unknown'))],
};

for (const [name, [[leastMs, mostMs], prepare]] of Object.entries(CALLS)) {
  slow(`beside a frozen member, ${name} takes ${leastMs} to ${mostMs} ms`, async () => {
    const config = { encryption: { keys: ['ab'.repeat(32)] } };
    await withMembers(
      3,
      async (world, members) => {
        members[0].lasting.set('key', 'value');
        const call = await prepare(members, world);
        await world.sleep(3_000);
        members[2].node.pause(60_000);
        const startedAt = world.now;
        await call();
        const tookMs = Math.round(world.now - startedAt);
        assert.ok(tookMs >= leastMs && tookMs <= mostMs, `${tookMs} ms`);
      },
      config,
    );
  });
}
