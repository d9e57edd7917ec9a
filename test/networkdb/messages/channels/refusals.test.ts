// Calls on a channel that are refused, and so send nothing.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { simulate } from '../../../../src/simulator/index.ts';
import { talkers } from '../../../support/channels.ts';
import { slow } from '../../../support/slow.ts';

slow('a wrong argument or an aborted signal refuses the call, and nothing is sent', async () => {
  await simulate({ seed: 1, nodes: 2 }, async (world) => {
    const [first, second] = await talkers(world);
    const { channel, node } = first!;
    const network = node.db.network('n')!;
    const [invalid, wrong] = [{ code: 'ERR_ARGUMENT_INVALID' }, 7 as never];
    assert.throws(() => network.channel(''), { code: 'ERR_NAME_INVALID' });
    assert.throws(() => network.channel('c', wrong), invalid);
    assert.throws(() => channel.watch({ signal: wrong }), invalid);
    for (const options of [{ signal: wrong }, { topics: 'room' as never }])
      assert.throws(() => channel.subscribe(() => undefined, options), invalid);
    await assert.rejects(channel.send(wrong, 'a'), invalid);
    await assert.rejects(channel.publish('b', { timeoutMs: -1 }), invalid);
    await assert.rejects(channel.publish('c', { signal: AbortSignal.abort() }), {
      name: 'AbortError',
    });
    await world.sleep(1_000);
    assert.deepEqual(second!.heard, []);
  });
});

test('a channel refuses to send or watch after its node has left the network, or has closed', async () => {
  await simulate({ seed: 1, nodes: 1 }, async (world) => {
    const { channel, node } = (await talkers(world))[0]!;
    for (const [end, code] of [
      [() => node.db.network('n')!.leave(), 'ERR_NETWORK_NOT_JOINED'],
      [() => node.close(), 'ERR_CLOSED'],
    ] as const) {
      await end();
      await assert.rejects(channel.publish('a'), { code });
      assert.throws(() => channel.watch(), { code });
    }
  });
});
