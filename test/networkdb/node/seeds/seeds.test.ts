import assert from 'node:assert/strict';
import { test } from 'node:test';

import { every } from '../../../../src/coordination/discovery/index.ts';
import type { JoinTarget, Seeds, Warning } from '../../../../src/index.ts';
import type { SimNode, World } from '../../../../src/simulator/index.ts';
import { simulate } from '../../../../src/simulator/index.ts';
import { slow } from '../../../support/slow.ts';

/*
 * Seed sources (functions that yield seed lists) in virtual time: polling, joining and shutdown.
 */

/** Starts a node without joining and records its warnings. */
async function lonely(world: World): Promise<{ node: SimNode; warnings: Warning[] }> {
  const node = await world.spawn({ join: false });
  const warnings: Warning[] = [];
  node.db.on('warning', (warning) => warnings.push(warning));
  return { node, warnings };
}

/** Creates a source that yields one list and then waits for the abort. */
function once(targets: readonly JoinTarget[], onEnd = (): void => undefined): Seeds {
  return async function* (_node, signal) {
    yield targets;
    await new Promise((resolve) => signal.addEventListener('abort', resolve));
    onEnd();
  };
}

test('nodes that start together and share a registry find each other within 2 s', async () => {
  await simulate({}, async (world) => {
    const registry = new Set<string>();
    const starts = Array.from({ length: 5 }, async () => {
      const { node } = await lonely(world);
      registry.add(node.host);
      // Like a name service that does not know the newcomers yet.
      await node.db.join(every(30_000, () => (world.now < 500 ? [] : [...registry])));
    });
    await Promise.all(starts);
    await world.until(() => world.hasOneView(), { withinMs: 2_000 });
  });
});

test('a node that finds no seeds starts alone and retries after 1 s with backoff', async () => {
  await simulate({}, async (world) => {
    const { node, warnings } = await lonely(world);
    const askedAt: number[] = [];
    const find = (): readonly string[] => {
      askedAt.push(world.now);
      return [];
    };
    assert.equal(await node.db.join(every(60_000, find)), 0);
    await world.sleep(100_000);
    const pauses = askedAt.slice(1).map((at, i) => at - (askedAt[i] as number));
    assert.ok(pauses.length >= 9);
    for (const [at, pauseMs] of pauses.entries()) {
      const mostMs = Math.min(1_000 * 1.5 ** at, 30_000);
      assert.ok(pauseMs >= 0.75 * mostMs && pauseMs <= mostMs + 1, `${at}: ${pauseMs} ms`);
    }
    const alone = warnings.filter(({ code }) => code === 'WARN_ALONE');
    assert.equal(alone.length, 1);
    assert.match(alone[0]?.message ?? '', /no other member was found within 30 s/);
  });
});

test('once a node has peers, the source is polled at its own interval without warnings', async () => {
  await simulate({}, async (world) => {
    const first = await world.spawn();
    const { node, warnings } = await lonely(world);
    const askedAt: number[] = [];
    const found = await node.db.join(
      every(20_000, () => {
        askedAt.push(world.now);
        return [first.host];
      }),
    );
    assert.equal(found, 1);
    await world.sleep(70_000);
    assert.equal(askedAt.length, 4);
    assert.deepEqual(warnings, []);
  });
});

test('a node whose only peer has gone does not say that it found nobody', async () => {
  await simulate({}, async (world) => {
    const first = await world.spawn();
    const { node, warnings } = await lonely(world);
    await node.db.join(once([first.host]));
    await world.sleep(5_000);
    await first.db.stop();
    await world.sleep(40_000);
    assert.deepEqual(
      warnings.filter(({ code }) => code === 'WARN_ALONE'),
      [],
    );
  });
});

test('a single seed list is retried until a seed answers', async () => {
  await simulate({}, async (world) => {
    const { node } = await lonely(world);
    assert.equal(await node.db.join(once(['10.0.0.77'])), 0);
    // After the first retry and before the second, whatever their jitter.
    await world.sleep(2_000);
    await world.spawn({ host: '10.0.0.77', join: false });
    await world.until(() => world.hasOneView(), { withinMs: 3_000 });
  });
});

test('replicas find each other through a DNS name that adds them one by one', async () => {
  await simulate({}, async (world) => {
    const running: string[] = [];
    for (let i = 0; i < 5; i += 1) {
      const { node } = await lonely(world);
      void node.db.join(once(['app']));
      await world.sleep(150);
      running.push(node.host);
      world.names.set('app', running);
    }
    await world.until(() => world.hasOneView(), { withinMs: 4_000 });
  });
});

test('a new seed list adds members but never removes any', async () => {
  await simulate({ nodes: 2 }, async (world) => {
    const { node } = await lonely(world);
    const apart = await world.spawn({ join: false });
    let targets = [world.node('n1').host];
    await node.db.join(every(5_000, () => targets));
    await world.until(() => node.db.members().length === 3);
    targets = [apart.host];
    await world.until(() => world.hasOneView(), { withinMs: 10_000 });
    assert.equal(node.db.members().length, 4);
  });
});

test('an invalid target warns once a minute and does not block the others', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const { node, warnings } = await lonely(world);
    const targets = ['a:b', world.node('n1').host, null as unknown as string];
    assert.equal(await node.db.join(every(1_000, () => targets)), 1);
    await world.sleep(30_000);
    assert.deepEqual(
      warnings.map(({ code, fields }) => [code, fields['target']]),
      [
        ['WARN_SEEDS', 'a:b'],
        ['WARN_SEEDS', null],
      ],
    );
  });
});

slow('at most 64 seeds of a list are contacted', async () => {
  await simulate({}, async (world) => {
    const { node, warnings } = await lonely(world);
    const many = Array.from({ length: 1_000 }, (_, i) => `10.9.${i >> 8}.${i & 255}`);
    await node.db.join(once(many));
    await world.sleep(30_000);
    const error = warnings.find(({ code }) => code === 'WARN_ALONE')?.fields['error'];
    const { attempts } = (error as { fields: { attempts: unknown[] } }).fields;
    assert.equal(attempts.length, 64);
  });
});

test('a source error fails the join before the first list, and later warns and restarts the source', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const { node, warnings } = await lonely(world);
    const broken: Seeds = async function* () {
      await Promise.reject(new Error('no such registry'));
      yield [];
    };
    await assert.rejects(node.db.join(broken), /no such registry/);
    let starts = 0;
    const shaky: Seeds = async function* () {
      starts += 1;
      yield starts === 1 ? [] : [world.node('n1').host];
      if (starts === 1) throw new Error('connection lost');
    };
    assert.equal(await node.db.join(shaky), 0);
    await world.until(() => world.hasOneView(), { withinMs: 11_000 });
    assert.equal(starts, 2);
    assert.match(warnings[0]?.message ?? '', /seed source failed: connection lost/);
  });
});

test('a function that does not yield lists is rejected with an explanation', async () => {
  await simulate({}, async (world) => {
    const { node } = await lonely(world);
    const wrong: [unknown, RegExp][] = [
      [async () => ['10.0.0.1'], /a function that yields lists/],
      [() => undefined, /a function that yields lists/],
      [
        every(1_000, () => '10.0.0.1' as never),
        /must yield lists of addresses, even for a single address/,
      ],
    ];
    for (const [seeds, message] of wrong) {
      const joining = node.db.join(seeds as Seeds);
      await assert.rejects(joining, { code: 'ERR_ARGUMENT_INVALID', message });
    }
  });
});

test('a slow source delays a join by at most 5 s or timeoutMs, and its seeds are still used', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const slow: Seeds = async function* () {
      await world.sleep(20_000);
      yield [world.node('n1').host];
    };
    const patient = await lonely(world);
    const since = world.now;
    assert.equal(await patient.node.db.join(slow), 0);
    assert.equal(world.now - since, 5_000);
    const hasty = await lonely(world);
    await assert.rejects(hasty.node.db.join(slow, { timeoutMs: 100 }), { code: 'ERR_TIMEOUT' });
    await world.until(() => world.hasOneView(), { withinMs: 25_000 });
  });
});

test('leave, close, another join and new seeds each stop the source and wait for it', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const seed = world.node('n1').host;
    const ends: ((node: SimNode) => Promise<unknown>)[] = [
      (node) => node.db.leave(),
      (node) => node.db.close(),
      (node) => node.db.join(once([seed])),
      (node) => node.db.join([seed]),
      async (node) => node.db.setBootstrap([seed]),
    ];
    for (const [at, end] of ends.entries()) {
      const { node } = await lonely(world);
      let isEnded = false;
      await node.db.join(once([seed], () => (isEnded = true)));
      await end(node);
      assert.ok(isEnded, `way ${at}`);
      await node.db.close();
    }
  });
});

test('a source that ignores its signal delays close by one second', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const { node } = await lonely(world);
    const deaf: Seeds = async function* () {
      yield [];
      await world.sleep(3_600_000);
    };
    await node.db.join(deaf);
    const since = world.now;
    await node.db.close();
    assert.equal(world.now - since, 1_000);
  });
});
