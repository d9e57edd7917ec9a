import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';

import type { GossipError, Service } from '../../../../src/index.ts';
import { json } from '../../../../src/index.ts';
import type { World } from '../../../../src/simulator/index.ts';
import { simulate } from '../../../../src/simulator/index.ts';
import { talkers } from '../../../support/channels.ts';
import { slow } from '../../../support/slow.ts';

/* Calls whose reply or cancellation is lost, or whose one side counts the other as failed. */

type Any = Service<unknown, unknown>;

const PATIENT = { timeoutMs: 3_600_000 };

/** Runs a test with the service `s` of n1 and n2. */
async function withPair(run: (a: Any, b: Any, world: World) => Promise<void>): Promise<void> {
  await simulate({ seed: 1, nodes: 3 }, async (world) => {
    const [a, b] = (await talkers(world)).map(({ node }) =>
      node.db.network('n')!.service('s', json()),
    );
    await run(a!, b!, world);
  });
}

/** @returns a function that tells how a call stands */
function follow(call: Promise<unknown>): () => unknown {
  let outcome: unknown = 'pending';
  call.then(
    (reply) => (outcome = reply),
    (error: unknown) => {
      const { code, fields } = error as GossipError;
      outcome = `${code} ${String(fields['mayHaveRun'])}`;
    },
  );
  return () => outcome;
}

/** Serves calls that end only with their signal. @returns the requests whose signal has aborted */
function serveUntilAborted(service: Any): readonly unknown[] {
  const aborted: unknown[] = [];
  service.serve(async (request, { signal }) => {
    await once(signal, 'abort');
    aborted.push(request);
  });
  return aborted;
}

slow(
  'a caller that was counted as failed gets nothing that its aborted handlers produce',
  async () => {
    await withPair(async (a, b, world) => {
      b.serve(async (request, { signal }) => {
        await once(signal, 'abort');
        if (request === 'goes on') await world.sleep(600_000);
        if (request === 'throws') signal.throwIfAborted();
        return 'half';
      });
      const calls = ['returns', 'throws', 'goes on'].map((how) =>
        follow(a.call('n2', how, PATIENT)),
      );
      await world.sleep(500);
      world.node('n1').pause(12_000);
      await world.sleep(16_000);
      for (const outcome of calls) assert.equal(outcome(), 'ERR_CALL_LOST true');
    });
  },
);

slow(
  'a caller that leaves still gets the reply of a short handler that ignores its signal',
  async () => {
    await withPair(async (a, b, world) => {
      b.serve(async () => world.sleep(200).then(() => 'whole'));
      const outcome = follow(a.call('n2', 1));
      await world.sleep(50);
      await world.node('n1').db.leave();
      await world.sleep(1_000);
      assert.equal(outcome(), 'whole');
    });
  },
);

test('a request or a reply above the limit of its receiver fails its call, and both hear why', async () => {
  await simulate({ seed: 1, nodes: 1 }, async (world) => {
    await world.spawn({ name: 'n2', config: { limits: { maxStreamMessageBytes: 65_536 } } });
    const [a, b] = (await talkers(world)).map(({ node }) =>
      node.db.network('n')!.service('s', json()),
    );
    const large = 'x'.repeat(500_000);
    a!.serve(() => large);
    b!.serve(() => 'small');
    const warned: string[] = [];
    const reason = /exceeds limits.maxStreamMessageBytes of n2, which is 65536/;
    for (const { db } of world.nodes)
      db.on('warning', ({ message }) => reason.test(message) && warned.push(db.name));
    const named = (code: string, mayHaveRun: boolean) => (error: GossipError) => {
      assert.deepEqual([error.code, error.fields['mayHaveRun']], [code, mayHaveRun]);
      return reason.test((error.cause as Error).message);
    };
    await assert.rejects(a!.call('n2', large), named('ERR_CALL_REFUSED', false));
    await assert.rejects(b!.call('n1', 1), named('ERR_CALL_FAILED', true));
    await world.sleep(100);
    assert.deepEqual(warned, ['n2', 'n1']);
    assert.equal(await a!.call('n2', 1), 'small');
  });
});

for (const wire of ['protobuf', 'memberlist'] as const) {
  slow(
    `a call fails soon after its server was replaced unnoticed, on the ${wire} wire`,
    async () => {
      await simulate({ seed: 1, nodes: 3, config: { wire } }, async (world) => {
        const [a, b, c] = await talkers(world);
        const [caller, server] = [a!, b!].map(({ node }) =>
          node.db.network('n')!.service('s', json()),
        );
        serveUntilAborted(server!);
        const outcome = follow(caller!.call('n2', 1, PATIENT));
        await world.sleep(1_000);
        world.cut(a!.node, b!.node, 'both', 'streams');
        b!.node.crash();
        const node = await world.spawn({ name: 'n2', host: b!.node.host, join: [c!.node.host] });
        const joining = node.db.joinNetwork('n');
        await world.sleep(4_000);
        assert.equal(outcome(), 'pending');
        world.heal();
        await joining;
        await world.sleep(3_000);
        assert.equal(outcome(), 'ERR_CALL_LOST true');
      });
    },
  );
}

for (const cutMs of [16_000, 60_000]) {
  slow(
    `a reply lost in a cut of ${cutMs} ms fails its own call soon after, and no other`,
    async () => {
      await withPair(async (a, b, world) => {
        b.serve(async (workMs) => world.sleep(workMs as number).then(() => 'done'));
        const lost = follow(a.call('n2', 1_000, PATIENT));
        const later = follow(a.call('n2', cutMs + 10_000, PATIENT));
        await world.sleep(500);
        world.cut('n1', 'n2', 'both', 'streams');
        await world.sleep(cutMs);
        world.heal();
        await world.sleep(5_000);
        assert.deepEqual([lost(), later()], ['ERR_CALL_LOST true', 'pending']);
        await world.sleep(5_000);
        assert.equal(later(), 'done');
      });
    },
  );
}

slow('a reply to a frozen caller arrives, or is reported as lost when it wakes', async () => {
  for (const frozenMs of [6_000, 9_000, 30_000]) {
    await withPair(async (a, b, world) => {
      b.serve(async () => world.sleep(1_000).then(() => 'done'));
      const outcome = follow(a.call('n2', 1, PATIENT));
      await world.sleep(500);
      world.node('n1').pause(frozenMs);
      await world.sleep(frozenMs + 5_000);
      assert.match(String(outcome()), /^(done|ERR_CALL_LOST true)$/);
    });
  }
});

slow('a cancellation lost in a cut still aborts its handler, and no other', async () => {
  await withPair(async (a, b, world) => {
    const aborted = serveUntilAborted(b);
    const caller = new AbortController();
    const cancelled = assert.rejects(a.call('n2', 1, { ...PATIENT, signal: caller.signal }));
    const other = follow(a.call('n2', 2, PATIENT));
    await world.sleep(500);
    world.cut('n1', 'n2', 'both', 'streams');
    caller.abort();
    await cancelled;
    await world.sleep(40_000);
    world.heal();
    await world.sleep(5_000);
    assert.deepEqual([aborted, other()], [[1], 'pending']);
  });
});

slow('a server that was counted as failed aborts the calls that were given up', async () => {
  await withPair(async (a, b, world) => {
    const aborted = serveUntilAborted(b);
    const outcome = follow(a.call('n2', 1, PATIENT));
    await world.sleep(500);
    world.node('n2').pause(12_000);
    await world.sleep(17_000);
    assert.deepEqual([outcome(), aborted], ['ERR_CALL_LOST true', [1]]);
  });
});

slow(
  'a caller that leaves and stays open does not wait for a handler that was aborted',
  async () => {
    await withPair(async (a, b, world) => {
      const aborted = serveUntilAborted(b);
      const outcome = follow(a.call('n2', 1, PATIENT));
      await world.sleep(500);
      await world.node('n1').db.leave();
      await world.sleep(3_000);
      assert.deepEqual([outcome(), aborted], ['ERR_CALL_LOST true', [1]]);
    });
  },
);
