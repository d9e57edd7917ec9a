// One member tells a start, a drain, a stop or a kill to all others, and they do not gossip it.
import assert from 'node:assert/strict';

import { MESSAGE_TYPE } from '../../../src/codec/index.ts';
import type { Network } from '../../../src/index.ts';
import { NetworkDB, utf8 } from '../../../src/index.ts';
import { BroadcastQueue } from '../../../src/memberlist/index.ts';
import type { SimProcess, World } from '../../../src/simulator/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { LAST_RELEASE, loadRelease } from '../../../testkit/released.ts';
import { atMost, costOf } from '../../support/costs.ts';
import { needs } from '../../support/releases.ts';
import { seedsUpTo, slow, smallOr } from '../../support/slow.ts';

interface Replica {
  readonly name: string;
  readonly db: NetworkDB;
  readonly network: Network;
  readonly process: SimProcess;
}

/** The replicas of one service. Each writes one entry when it has joined. */
class Service {
  readonly replicas: Replica[] = [];
  #packets = 0;
  #starts = 0;
  readonly #world: World;

  constructor(world: World) {
    this.#world = world;
  }

  async grow(count: number): Promise<this> {
    while (this.replicas.length < count) {
      await this.start();
      await this.#world.sleep(100);
    }
    await this.#world.sleep(3_000);
    return this;
  }

  async start(seed = this.replicas[0], release = NetworkDB): Promise<Replica> {
    const name = `replica-${(this.#starts += 1)}`;
    const process = this.#world.start(name, () => undefined);
    const { host, runtime } = process;
    const send = runtime.transport.sendPacket.bind(runtime.transport);
    runtime.transport.sendPacket = (...packet) => {
      this.#packets += 1;
      send(...packet);
    };
    const db = await release.create({ nodeName: name, bindAddress: host, runtime });
    if (seed !== undefined) await db.join([seed.process.host]);
    const network = await db.joinNetwork('shop');
    network.table('replicas', utf8()).set(name, host);
    const replica = { name, db, network, process };
    this.replicas.push(replica);
    return replica;
  }

  /** Takes a replica out of those that must hear the news. */
  take(at = 5): Replica {
    return this.replicas.splice(at, 1)[0]!;
  }

  async stop({ db, process }: Replica = this.take()): Promise<void> {
    await db.stop();
    process.crash();
  }

  async untilWhole(withinMs: number): Promise<void> {
    const { length } = this.replicas;
    const isWhole = ({ db, network }: Replica): boolean =>
      db.members().length === length &&
      network.peers().length === length &&
      network.table('replicas', utf8()).size === length;
    await this.#world.until(() => this.replicas.every(isWhole), { withinMs });
  }

  async untilDraining({ name }: Replica, withinMs: number): Promise<void> {
    const knows = ({ db }: Replica): boolean => db.member(name)?.isDraining === true;
    await this.#world.until(() => this.replicas.every(knows), { withinMs });
  }

  /** The packets that an event costs each replica, besides the ping and the ack of each second. */
  async costOf(event: () => unknown): Promise<number> {
    const [before, startedAt] = [this.#packets, this.#world.now];
    await event();
    await this.#world.sleep(3_000);
    await this.untilWhole(1);
    const seconds = (this.#world.now - startedAt) / 1_000;
    return (this.#packets - before) / this.replicas.length - 2 * seconds;
  }
}

for (const size of [18, 32, smallOr(70, 200)]) {
  // @shows saving-3
  slow(`a start and a stop cost each of ${size} members a few packets`, async () => {
    await simulate({}, async (world) => {
      const service = await new Service(world).grow(size);
      const start = await service.costOf(() => service.start());
      const stop = await service.costOf(() => service.stop());
      // Gossip takes 8 packets for each piece of news, and 12 from 100 members on.
      assert.ok(start < 10 && stop < 4, JSON.stringify({ start, stop }));
    });
  });

  // @shows saving-3
  slow(`a kill costs each of ${size} members a few packets`, async () => {
    await simulate({ nodes: size, seed: 3 }, async (world) => {
      await world.sleep(2_000);
      world.nodes[5]!.crash();
      const { nodes, now: startedAt } = world;
      const sent = (): number =>
        nodes.reduce(
          (sum, { db }) => sum + (db.stats().membership.counters['packets.sent'] ?? 0),
          0,
        );
      const before = sent();
      await world.until(() => nodes.every(({ db }) => db.members().length === nodes.length));
      await world.sleep(1_500);
      const cost = (sent() - before) / nodes.length - (2 * (world.now - startedAt)) / 1_000;
      assert.ok(cost < 8, `${cost} packets`);
    });
  });
}

slow('news reaches the members that its teller cannot reach', async () => {
  await simulate({}, async (world) => {
    const service = await new Service(world).grow(20);
    const teller = service.take();
    const failed: string[] = [];
    for (const { db } of service.replicas) db.on('fail', ({ name }) => failed.push(name));
    for (const { process } of service.replicas.slice(0, 3)) world.cut(teller.process, process);
    teller.db.drain();
    await service.untilDraining(teller, 140);
    await service.stop(teller);
    await service.untilWhole(1);
    assert.deepEqual(failed, []);
  });
});

slow(
  'a member that misses news for 300 ms learns it as soon as by gossip, also from a leaver',
  async () => {
    await simulate({}, async (world) => {
      const service = await new Service(world).grow(12);
      const leaver = service.take();
      world.partition([[service.replicas[0]!.process.host]]);
      void world.sleep(300).then(() => world.heal());
      void service.stop(leaver);
      await service.untilWhole(400);
    });
  },
);

slow('a lost packet of news is sent again within 50 ms', async () => {
  await simulate({}, async (world) => {
    const service = await new Service(world).grow(12);
    const teller = service.take();
    world.cut(teller.process, service.replicas[0]!.process);
    void world.sleep(10).then(() => world.heal());
    teller.db.drain();
    await service.untilDraining(teller, 50);
  });
});

slow('deputies finish for a teller that freezes when its news has reached only some', async () => {
  for (const seed of seedsUpTo(4)) {
    await simulate({ seed }, async (world) => {
      const service = await new Service(world).grow(20);
      const teller = service.take();
      for (const { process } of service.replicas.slice(0, 3)) world.cut(teller.process, process);
      teller.db.drain();
      await world.sleep(5);
      teller.process.pause(10_000);
      await service.untilDraining(teller, 760);
    });
  }
});

slow('members that start at once through different seeds learn of each other', async () => {
  for (const seed of seedsUpTo(6)) {
    await simulate({ seed }, async (world) => {
      const service = await new Service(world).grow(20);
      await Promise.all(service.replicas.slice(0, 3).map((first) => service.start(first)));
      await service.untilWhole(300);
    });
  }
});

slow('members that are slow to acknowledge get no copies', async () => {
  await simulate({ nodes: 12 }, async (world) => {
    await world.sleep(2_000);
    const [teller, ...others] = world.nodes;
    for (const [at, node] of others.entries()) node.pause(150 + 20 * at);
    teller!.db.drain();
    await world.sleep(2_000);
    const count = (name: string): number =>
      world.nodes.reduce((sum, { db }) => sum + (db.stats().membership.counters[name] ?? 0), 0);
    assert.equal(count('news.passedOn'), 0);
    assert.ok(others.every(({ db }) => db.member(teller!.name)?.isDraining === true));
  });
});

slow('a seed announces a joiner that freezes before it has told of itself', async () => {
  await simulate({ nodes: 12 }, async (world) => {
    await world.sleep(3_000);
    const others = [...world.nodes];
    const joiner = await world.spawn();
    joiner.pause(10_000);
    await world.until(() => others.every(({ db }) => db.members().length === 13), {
      withinMs: 400,
    });
  });
});

slow('all learn of a kill although the member that would tell it was killed too', async () => {
  await simulate({}, async (world) => {
    const service = await new Service(world).grow(12);
    for (const { process } of [service.take(), service.take()]) process.crash();
    await service.untilWhole(4_000);
  });
});

// @shows saving-4
slow('after a heal, no member repeats an announcement to a neighbour that has it', async () => {
  await simulate({ nodes: 16 }, async (world) => {
    const hosts = world.nodes.map(({ host }) => host);
    world.partition([hosts.filter((_, at) => at % 2 === 1)]);
    await world.sleep(90_000);
    world.heal();
    await world.until(() => world.hasOneView());
    await world.sleep(600);
    const { packets } = await costOf(world, () => world.sleep(2_000));
    atMost(packets / hosts.length, 10, 'packets');
  });
});

slow('after a heal, each member relays the claim of each other only a few times', async (t) => {
  await simulate({ nodes: 16 }, async (world) => {
    const hosts = world.nodes.map(({ host }) => host);
    world.partition([hosts.filter((_, at) => at % 2 === 1)]);
    await world.sleep(90_000);
    const spies = (['getBroadcasts', 'takeFresh'] as const).map((name) =>
      t.mock.method(BroadcastQueue.prototype, name),
    );
    world.heal();
    await world.until(() => world.hasOneView(), { withinMs: 5_000 });
    await world.sleep(3_000);
    const relays = spies
      .flatMap(({ mock }) => mock.calls.flatMap(({ result }) => result ?? []))
      .filter(([type]) => type === MESSAGE_TYPE.alive);
    // Real news is relayed 8 times, and a member of the other side may make two claims.
    atMost(relays.length / hosts.length ** 2, 6, 'relays');
  });
});

slow('under loss, every member knows of a start and a stop within half a second', async () => {
  for (const seed of seedsUpTo(4)) {
    await simulate({ seed }, async (world) => {
      const service = await new Service(world).grow(20);
      world.setLinks({ lossRate: 0.1 });
      await service.start();
      await service.untilWhole(500);
      await service.stop();
      await service.untilWhole(500);
    });
  }
});

slow('a member of the last release learns everything in time', needs(LAST_RELEASE), async () => {
  const { NetworkDB: released } = await loadRelease(LAST_RELEASE);
  await simulate({ seed: 2 }, async (world) => {
    const service = await new Service(world).grow(20);
    const old = await service.start(undefined, released);
    await service.untilWhole(500);
    world.setLinks({ lossRate: 0.05 });
    await service.start();
    await service.untilWhole(1_000);
    const leaver = service.take();
    leaver.db.drain();
    await service.untilDraining(leaver, 1_000);
    await service.stop(leaver);
    await service.untilWhole(1_000);
    const counters = Object.keys(old.db.stats().membership.counters);
    assert.deepEqual(
      counters.filter((name) => name.startsWith('packets.dropped')),
      [],
    );
  });
});
