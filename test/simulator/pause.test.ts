import assert from 'node:assert/strict';
import { describe, it, test } from 'node:test';

import type { NetworkDB } from '../../src/networkdb/index.ts';
import type { StreamHandlers } from '../../src/runtime/index.ts';
import { SeededRandom } from '../../src/runtime/index.ts';
import type { MemoryTransport, SimNode, World } from '../../src/simulator/index.ts';
import { MemoryNetwork, simulate, VirtualClock } from '../../src/simulator/index.ts';
import { runVirtual } from '../support/drivers.ts';
import type { TestNode } from '../support/ports/transport-harness.ts';
import { pattern, TestCluster } from '../support/ports/transport-harness.ts';
import { slow } from '../support/slow.ts';

/*
 * Tests the buffered input of a paused process that ends before it resumes.
 */

const PAUSE_MS = 6_000;

/** Pauses the first of three nodes while a fourth joins through it, so that the join is buffered. */
async function pausedWhileOneJoins(
  end: (paused: SimNode, world: World) => unknown,
): Promise<{ readonly heard: readonly string[]; readonly trace: string; readonly db: NetworkDB }> {
  const { value, trace } = await simulate({ seed: 3, nodes: 3 }, async (world) => {
    await world.sleep(5_000);
    const paused = world.node('n1');
    const { db } = paused;
    const heard: string[] = [];
    paused.pause(PAUSE_MS);
    void world.spawn({ name: 'late', join: [paused] }).catch(() => undefined);
    await world.sleep(1_000);
    for (const event of ['join', 'suspect', 'fail', 'leave', 'update'] as const) {
      db.on(event, ({ name }) => heard.push(`${event} ${name}`));
    }
    await end(paused, world);
    await world.sleep(2 * PAUSE_MS);
    return { heard, db };
  });
  return { ...value, trace: trace.toText({ process: 'n1' }) };
}

slow('a process killed while paused never receives its buffered input', async () => {
  const { heard, trace } = await pausedWhileOneJoins((paused) => paused.crash());
  assert.deepEqual(heard, []);
  assert.match(trace, /n1 +crashes$/, 'the crash should be the last trace line');
});

slow('a paused process receives its buffered input when it resumes', async () => {
  const { heard, trace } = await pausedWhileOneJoins(() => undefined);
  assert.ok(heard.includes('join late'), heard.join());
  assert.match(trace, /sees late/);
});

slow('restarting a paused node delivers nothing to the old process', async () => {
  const { heard, trace, db } = await pausedWhileOneJoins((paused, world) =>
    world.restart(paused, { join: [world.node('n2')] }),
  );
  assert.deepEqual(heard, []);
  assert.throws(() => db.members(), { code: 'ERR_CLOSED' });
  assert.equal(trace.match(/sees late/g)?.length, 1, 'only the new process should see the joiner');
});

slow('a node closed while paused emits no more events, and ends when it resumes', async () => {
  let closedAt = 0;
  const { heard, trace } = await pausedWhileOneJoins((paused, world) => {
    void paused.close().then(() => (closedAt = world.now));
  });
  assert.deepEqual(heard, []);
  assert.match(trace, /n1 +ends$/);
  assert.ok(closedAt >= 5_000 + PAUSE_MS, `closed at ${closedAt}`);
});

slow('a node killed while closing crashes and does not end a second time', async () => {
  const { trace } = await pausedWhileOneJoins((paused) => {
    void paused.close();
    paused.crash();
  });
  assert.match(trace, /n1 +crashes$/);
});

describe('a paused transport', () => {
  async function waiting(handlers: (log: string[]) => StreamHandlers): Promise<{
    readonly log: string[];
    readonly clock: VirtualClock;
    readonly transport: MemoryTransport;
  }> {
    const clock = new VirtualClock();
    const network = new MemoryNetwork({ clock, random: new SeededRandom(1) });
    const made: MemoryTransport[] = [];
    const create = (host: string): MemoryTransport => {
      const transport = network.transport({ host });
      made.push(transport);
      return transport;
    };
    const start = async (host: string): Promise<TestNode> =>
      new TestCluster({
        host,
        create: () => create(host),
        run: runVirtual(clock),
        settle: async () => undefined,
        problems: () => [],
      }).start();
    const [a] = [await start('10.0.0.1'), await start('10.0.0.2')];
    const log: string[] = [];
    const transport = made[1] as MemoryTransport;
    transport.dial(a.address, handlers(log));
    clock.runFor(10);
    transport.pause(100);
    for (const size of [1, 2]) {
      a.accepted[0]?.connection?.write(pattern(size));
      clock.runFor(5);
    }
    return { log, clock, transport };
  }

  const logging = (log: string[]): StreamHandlers => ({
    onOpen: () => log.push('open'),
    onData: (bytes) => log.push(`data ${bytes.length}`),
    onClose: (error) => log.push(`close ${String(error?.fields['reason'])}`),
  });

  it('delivers buffered input in order', async () => {
    const { log, clock } = await waiting(logging);
    assert.deepEqual(log, ['open']);
    clock.runFor(200);
    assert.deepEqual(log, ['open', 'data 1', 'data 2']);
  });

  it('discards the remaining input when a handler kills the process', async () => {
    let kill = (): void => undefined;
    const { log, clock, transport } = await waiting((into) => ({
      ...logging(into),
      onData: (bytes) => {
        into.push(`data ${bytes.length}`);
        kill();
      },
    }));
    kill = () => transport.crash();
    clock.runFor(200);
    assert.deepEqual(log, ['open', 'data 1']);
  });

  it('closes on resume, and its streams deliver only their close event', async () => {
    const { log, clock, transport } = await waiting(logging);
    transport.close(() => log.push('closed'));
    transport.close(() => log.push('closed again'));
    clock.runFor(20);
    transport.close(() => log.push('closed late'));
    clock.runFor(20);
    assert.deepEqual(log, ['open']);
    clock.runFor(200);
    const ends = ['close destroyed', 'closed', 'closed again', 'closed late'];
    assert.deepEqual(log, ['open', ...ends]);
  });

  it('calls every close callback once when it is killed', async () => {
    const { log, clock, transport } = await waiting(logging);
    transport.close(() => log.push('closed'));
    clock.runFor(20);
    transport.crash();
    transport.close(() => log.push('closed late'));
    transport.crash();
    clock.runFor(200);
    assert.deepEqual(log, ['open', 'closed', 'closed late']);
  });
});

for (const call of ['stop', 'close'] as const) {
  test(`${call}() on a paused node resolves when the node is killed`, async () => {
    await simulate({ nodes: 2, maxVirtualMs: 2 * PAUSE_MS }, async (world) => {
      const node = world.node('n1');
      node.pause(PAUSE_MS);
      const ending = node[call]();
      await world.sleep(1_000);
      node.crash();
      const killedAt = world.now;
      await ending;
      assert.equal(world.now, killedAt);
    });
  });
}

test('a process that pauses in a loop reads its input between the pauses, and stays busy', async () => {
  await simulate({ nodes: 2 }, async (world) => {
    const [writer, reader] = await Promise.all(world.nodes.map(({ db }) => db.joinNetwork('n')));
    const busy = world.node('n2');
    let turns = 0;
    busy.every(1, () => {
      turns += 1;
      busy.pause(30);
    });
    await world.sleep(100);
    writer!.table('t').set('key', Uint8Array.of(1));
    await world.sleep(200);
    assert.ok(reader!.table('t').has('key'));
    assert.equal(turns, 10);
  });
});
