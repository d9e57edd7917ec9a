import assert from 'node:assert/strict';

import type { Network } from '../../../src/index.ts';
import { bytes, json, NetworkDB } from '../../../src/index.ts';
import { createMemoryRuntime } from '../../../src/simulator/index.ts';
import { DbCluster } from '../../../testkit/cluster.ts';
import { loadRelease } from '../../../testkit/released.ts';
import { needs } from '../../support/releases.ts';
import { slow } from '../../support/slow.ts';
import { carryHeaders } from './tracer.ts';

const LIMIT_BYTES = 1_048_576;
const SIZES = { request: bytes, reply: json<string>() };

/** Members of any release, which note the size of each message and request, and the header `id` with it. */
class Scene extends DbCluster {
  readonly connections: { destroy(): void }[] = [];
  readonly #idOf: () => string | undefined;
  #seed = 0;

  constructor(idOf: () => string | undefined) {
    super({ seed: 1 });
    this.#idOf = idOf;
  }

  async create(Class: typeof NetworkDB, number: number) {
    const host = `10.2.0.${number}`;
    const runtime = createMemoryRuntime({ network: this.network, host, seed: (this.#seed += 1) });
    const dial = runtime.transport.dial.bind(runtime.transport);
    runtime.transport.dial = (to, handlers) => {
      const connection = dial(to, handlers);
      this.connections.push(connection);
      return connection;
    };
    const db = await this.settle(
      Class.create({
        nodeName: `m${number}`,
        bindAddress: host,
        encryption: { keys: [new Uint8Array(32).fill(9)] },
        limits: { maxStreamMessageBytes: LIMIT_BYTES },
        runtime,
      }),
    );
    const network = await this.settle(db.joinNetwork('n'));
    const heard: string[] = [];
    const describe = ({ length }: Uint8Array): string => `${length} ${this.#idOf() ?? 'none'}`;
    network.channel('c').subscribe(({ message }) => heard.push(describe(message)));
    network.service('s', SIZES).serve(describe);
    return { db, network, heard };
  }

  async member(Class: typeof NetworkDB, number: number) {
    const member = await this.create(Class, number);
    if (number > 1) await this.settle(member.db.join(['10.2.0.1']));
    await this.pass(3_000);
    return member;
  }

  pass(durationMs: number): Promise<void> {
    return this.settle(new Promise((resolve) => this.network.clock.schedule(durationMs, resolve)));
  }

  call(from: Network, member: string, sizeBytes: number): Promise<string> {
    return this.settle(from.service('s', SIZES).call(member, new Uint8Array(sizeBytes)));
  }
}

slow(
  'a member of 1.0 gets messages and calls without their headers, up to the size limit',
  needs('1.0'),
  async (t) => {
    const [tracer, Old] = [carryHeaders(t), (await loadRelease('1.0')).NetworkDB];
    const scene = new Scene(() => tracer.received['id']);
    const [a, old, current] = [
      await scene.member(NetworkDB, 1),
      await scene.member(Old, 2),
      await scene.member(NetworkDB, 3),
    ];
    const sizes = [0, 1, 65_531, 66_560, LIMIT_BYTES];
    tracer.sent = { id: 'traced', baggage: 'x'.repeat(10_000) };
    for (const size of sizes) {
      await scene.settle(a.network.channel('c').publish(new Uint8Array(size)));
      assert.equal(await scene.call(a.network, 'm2', size), `${size} none`);
      assert.equal(await scene.call(a.network, 'm3', size), `${size} traced`);
      assert.equal(await scene.call(old.network, 'm3', size), `${size} none`);
    }
    await assert.rejects(scene.call(a.network, 'm3', LIMIT_BYTES + 1), {
      code: 'ERR_MESSAGE_TOO_LARGE',
    });

    // Both links break with frames in flight, and repeat them on new connections.
    for (const host of ['10.2.0.2', '10.2.0.3'])
      scene.network.cut('10.2.0.1', host, 'both', 'streams');
    await a.network.channel('c').publish(new Uint8Array(7));
    await scene.pass(100);
    for (const connection of scene.connections) connection.destroy();
    scene.network.heal();
    await scene.pass(5_000);
    assert.ok(a.db.stats().tables.counters['links.resumed']! >= 2);
    assert.deepEqual(
      old.heard,
      [...sizes, 7].map((size) => `${size} none`),
    );
    assert.deepEqual(
      current.heard,
      [...sizes, 7].map((size) => `${size} traced`),
    );
  },
);

slow(
  'a process of 1.0 reads what was queued with headers for the process that it replaces',
  needs('1.0'),
  async (t) => {
    const [tracer, Old] = [carryHeaders(t), (await loadRelease('1.0')).NetworkDB];
    const scene = new Scene(() => tracer.received['id']);
    const [a, replaced] = [await scene.member(NetworkDB, 1), await scene.member(NetworkDB, 2)];
    await scene.settle(replaced.db.close());
    const old = await scene.create(Old, 2);
    tracer.sent = { id: 'x'.repeat(10_000) };
    await a.network.channel('c').publish(new Uint8Array(5));
    await scene.settle(old.db.join(['10.2.0.1']));
    await scene.pass(3_000);
    const { membership, tables } = old.db.stats();
    assert.ok(membership.counters['streams.receivedBytes']! > 10_000);
    assert.deepEqual([old.heard, tables.counters['links.unreadable']], [['5 none'], undefined]);
  },
);

slow(
  'messages and calls take the bytes of 1.0 if tracing is off, or the receiver runs 1.0',
  needs('1.0'),
  async (t) => {
    const Old = (await loadRelease('1.0')).NetworkDB;
    const bytesBetween = async (Sender: typeof Old, Receiver: typeof Old): Promise<number> => {
      const scene = new Scene(() => undefined);
      const [a] = [await scene.member(Sender, 1), await scene.member(Receiver, 2)];
      const sent = (): number => a.db.stats().membership.counters['streams.sentBytes']!;
      await scene.call(a.network, 'm2', 0);
      const before = sent();
      for (let size = 0; size < 20; size += 1) {
        for (const each of [size, size]) void a.network.channel('c').publish(new Uint8Array(each));
        await scene.call(a.network, 'm2', size);
      }
      return sent() - before;
    };
    const released = await bytesBetween(Old, Old);
    assert.equal(await bytesBetween(NetworkDB, NetworkDB), released);
    const tracer = carryHeaders(t);
    assert.equal(await bytesBetween(NetworkDB, NetworkDB), released);
    tracer.sent = { id: '1' };
    assert.equal(await bytesBetween(NetworkDB, Old), released);
    // Each round has two frames of headers and three blocks, all of 6 bytes.
    assert.equal(await bytesBetween(NetworkDB, NetworkDB), released + 20 * 5 * 6);
  },
);
