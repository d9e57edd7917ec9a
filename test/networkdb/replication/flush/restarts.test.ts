// A process and its successor share a name. Neither may be taken for the other.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Comparison } from '../../../../src/codec/index.ts';
import { decodeComparison, decodeGossip } from '../../../../src/codec/index.ts';
import {
  answerHead,
  ComparisonClient,
} from '../../../../src/networkdb/replication/compare/client.ts';
import { Outboxes } from '../../../../src/networkdb/replication/spread/outboxes/outboxes.ts';
import type { World } from '../../../../src/simulator/index.ts';
import { simulate } from '../../../../src/simulator/index.ts';
import { quickOr, slow } from '../../../support/slow.ts';
import { BareOutboxes } from '../spread/outboxes/bare-outboxes.ts';
import { ScriptedJoins } from './scripted-joins.ts';
import { BareNode } from '../bare-node.ts';
import type { Member } from '../spread/outboxes/members.ts';
import { memberOf, withMembers } from '../spread/outboxes/members.ts';

const PLACE = { name: 'web', host: '10.0.9.1' };

const start = async (world: World): Promise<Member> => memberOf(await world.spawn(PLACE));

// @shows flush-2
test('an answer to a comparison counts only between the two processes that are listed', () => {
  const { packets, state } = new BareNode();
  const processes: Record<string, number> = { self: 1, peer: 2 };
  const identity = { ...state.membership.identity, processOf: (it: string) => processes[it] ?? 0 };
  Object.assign(state.membership, { identity });
  const client = new ComparisonClient(state);
  let count = 0;
  client.open(() => (count += 1)).send('peer', []);
  const request = decodeComparison(decodeGossip(packets[0]!.message).data);
  const head = answerHead({ ...state, localName: 'peer' }, request);
  const isCounted = (fields: Partial<Comparison>): boolean => {
    count = 0;
    client.answered({
      node: 'peer',
      isAnswer: true,
      number: request.number,
      settled: 0,
      keyspaces: [],
      ...fields,
    });
    return count === 1;
  };
  assert.equal(isCounted(head), true);
  assert.equal(isCounted({}), true, 'a member on the memberlist wire names no process');
  assert.equal(isCounted({ ...head, number: request.number + 1 }), false);
  assert.equal(isCounted({ ...head, asker: 3 }), false, 'to our predecessor');
  processes['peer'] = 4;
  assert.equal(isCounted(head), false, "from the peer's predecessor");
});

test("an acknowledgement over a link to its predecessor answers none of a writer's questions", () => {
  const { links, outbox, outboxes, state } = new BareOutboxes();
  const formerNumber = outbox.expect(() => undefined);
  const successor = new Outboxes(state, links.asLinks, outboxes.fallback).of('prod', 'a');
  const answered: number[] = [];
  const number = successor.expect((ack) => answered.push(ack!.number));
  for (const each of [formerNumber, number])
    successor.received({ number: each, isLeaving: false, fullSize: 0, lacking: [] }, 0);
  assert.notEqual(number, formerNumber);
  assert.deepEqual(answered, [number]);
});

test('a flusher that has caught up with an earlier join does not end a later one', () => {
  const joiner = new ScriptedJoins('f');
  const { time } = joiner.engine.state.attachments.requireJoined('prod');
  const close = joiner.joinBarrier.own.begin('prod', (_, done) => done());
  joiner.byLink('f', 'ask');
  let hasEnded = false;
  close(() => (hasEnded = true));
  joiner.byLink('f', 'caughtUp', 'prod', time - 1);
  assert.equal(hasEnded, false);
  joiner.byLink('f', 'caughtUp', 'prod', time);
  assert.equal(hasEnded, true);
});

test('a flusher does not let a joiner go that it still lists as failed', () => {
  const flusher = new ScriptedJoins('j');
  const { nodes, replica } = flusher.engine.state;
  replica.fail(nodes.get('j')!);
  flusher.byPacket('j', 'closing');
  assert.deepEqual(flusher.sent(), []);
  replica.activate(nodes.get('j')!);
  flusher.byPacket('j', 'closing');
  assert.deepEqual(flusher.sent(), ['caughtUp to j by packet']);
});

slow("a late answer to its predecessor's poll does not confirm a writer's flush", () =>
  withMembers(35, async (world, [, , late]) => {
    const former = await start(world);
    await world.sleep(300);
    world.network.setLink(late.node.host, PLACE.host, { latencyMs: 1_500 });
    const arrivesAt = world.now + 1_500;
    former.lasting.set('k', 'old');
    former.network.flush().catch(() => undefined);
    await world.sleep(10);
    world.network.setLink(late.node.host, PLACE.host, { latencyMs: 1 });
    former.node.crash();

    const writer = await start(world);
    await world.sleep(arrivesAt - 100 - world.now);
    late.node.pause(1_000);
    writer.lasting.set('k', 'new');
    const { holders } = await writer.network.flush();
    assert.deepEqual([holders.includes(late.node.name), late.lasting.get('k')], [true, 'new']);
  }),
);

// @shows flush-2
test('a flush finds a member that has just restarted, whichever of its first packets is lost', async () => {
  for (const downMs of quickOr([3_000], [300, 3_000, 15_000])) {
    for (const lost of quickOr([3], [1, 2, 3, 4, 5, 6])) {
      await simulate({ nodes: 1 }, async (world) => {
        const writer = await memberOf(world.node('n1'));
        const former = await start(world);
        await world.sleep(5_000);
        former.node.crash();
        await world.sleep(downMs);
        let sent = 0;
        world.network.dropPacket = ({ host }) => host === PLACE.host && (sent += 1) === lost;
        const { lasting } = await start(world);
        writer.lasting.set('k', 'v');
        const { holders } = await writer.network.flush();
        assert.deepEqual([holders, lasting.get('k')], [['web'], 'v'], `packet ${lost}`);
      });
    }
  }
});
