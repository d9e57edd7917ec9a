import assert from 'node:assert/strict';
import { test } from 'node:test';

import { encodeChannelId } from '../../../src/codec/index.ts';
import type { TableContext } from '../../../src/networkdb/context.ts';
import { Lifecycle } from '../../../src/networkdb/lifecycle.ts';
import { Channels } from '../../../src/networkdb/channels/channels.ts';
import { MAX_CHANNEL_STREAMS } from '../../../src/networkdb/channels/inbox.ts';
import { SeededRandom } from '../../../src/runtime/index.ts';
import { VirtualClock } from '../../../src/simulator/index.ts';

const id = { network: 'n', channel: 'c', bytes: encodeChannelId('n', 'c') };

/** Creates a hub whose members never answer, and records which ones it dials. */
function hubOf(names: string[]) {
  const dialled: string[] = [];
  const clock = new VirtualClock();
  const state = {
    clock,
    life: new Lifecycle(clock),
    random: new SeededRandom(1),
    localName: 'n0',
    membership: {
      maxStreamMessageBytes: 1_000,
      openStream: (node: string) => {
        dialled.push(node);
        return () => undefined;
      },
    },
    attachments: { participants: () => ['n0', ...names] },
    nodes: { announces: () => true },
  };
  return { hub: new Channels(state as unknown as TableContext, () => undefined), dialled, clock };
}

const namesOf = (count: number): string[] => Array.from({ length: count }, (_, i) => `n${i + 1}`);

test('publishing works for 128 members and sends nothing for 129', async () => {
  const names = namesOf(MAX_CHANNEL_STREAMS + 1);
  const { hub, dialled } = hubOf(names);
  assert.throws(() => hub.send(id, null, new Uint8Array(1)), { code: 'ERR_CHANNEL_LIMIT' });
  await Promise.resolve();
  assert.deepEqual(dialled, []);
  names.pop();
  hub.send(id, null, new Uint8Array(1));
  await Promise.resolve();
  assert.deepEqual(dialled, names);
});

test('departed members do not count towards the limit', async () => {
  const names = namesOf(MAX_CHANNEL_STREAMS);
  const { hub, dialled, clock } = hubOf(names);
  hub.send(id, null, new Uint8Array(1));
  await Promise.resolve();
  hub.outboxes.get(names.shift()!)?.stop('gone');
  names.push('late');
  hub.send(id, 'late', new Uint8Array(1));
  clock.runFor(10);
  assert.equal(dialled.at(-1), 'late');
});

test('an oversized message is rejected before anything is sent', () => {
  const { hub, dialled } = hubOf(['n1']);
  assert.throws(() => hub.send(id, null, new Uint8Array(1_001)), {
    code: 'ERR_MESSAGE_TOO_LARGE',
  });
  assert.throws(() => hub.send(id, 'n0', new Uint8Array(1)), { code: 'ERR_MEMBER_UNKNOWN' });
  assert.deepEqual(dialled, []);
});
