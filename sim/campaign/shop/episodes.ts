import type { Step } from '../run/script.ts';
import type { Episode } from './plan.ts';
import type { Replica } from './replica.ts';
import { FLAGS } from './replica.ts';
import type { Shop } from './shop.ts';

/* What happens to a shop. Each episode starts with replicas that agree, so any can be left out. */

/** Draws one of the items. */
export type OneOf = <T>(items: readonly T[]) => T;

/** Undefined deletes. */
const VALUES = ['off', 'off', 'off', 'on', 'on', undefined];
/** In each round, clients write a flag and log out. */
export const ROUNDS = 8;
/** Writes are stamped with the date in milliseconds, so calls that are closer than a few have no order. */
const APART_MS = 5;
/** Far more writes than `APART_MS` has milliseconds. */
const BURSTS = [20, 100, 400];

export const EPISODES: Readonly<
  Record<Episode, (shop: Shop, step: Step, oneOf: OneOf) => Promise<void>>
> = {
  /** A replica freezes. Requests wait for it, and run before it has read what the others have sent. */
  async pause(shop, { ms }, oneOf) {
    const frozen = oneOf(shop.replicas);
    const others = shop.replicas.filter((it) => it !== frozen);
    putAll(shop, frozen, oneOf);
    await shop.world.sleep(APART_MS + oneOf([0, 500]));
    const wakes = frozen.node.sleep(1).then(async () => {
      putAll(shop, frozen, oneOf);
      if ((await shop.visit(frozen)) > 0) shop.count('shop: stalls that missed a logout');
    });
    frozen.node.pause(ms);
    await Promise.all([wakes, serve(shop, others, ms - APART_MS, oneOf)]);
  },

  /** Clients reach both sides of a partition, and go on while it heals. */
  async split(shop, { ms, other }, oneOf) {
    const side = [...new Set([oneOf(shop.replicas), oneOf(shop.replicas)])].slice(-1 - (other % 2));
    shop.world.partition([side.map(({ node }) => node)]);
    await serve(shop, shop.replicas, ms, oneOf);
    shop.world.heal();
    putAll(shop, oneOf(shop.replicas), oneOf);
  },

  /** A replica is killed right after it has confirmed its writes, and is replaced. */
  async crash(shop, { ms }, oneOf) {
    const killed = oneOf(shop.replicas);
    putAll(shop, killed, oneOf);
    await shop.end(killed, 'crash');
    await Promise.all([serve(shop, shop.replicas, ms, oneOf), shop.start()]);
  },

  /** Every replica is replaced. */
  async deploy(shop, _, oneOf) {
    for (const old of [...shop.replicas]) {
      await Promise.all([serve(shop, shop.replicas, 200, oneOf), shop.start()]);
      await shop.end(old, 'stop');
    }
  },

  /** A replica makes a burst of writes, to one key or to many. A moment later another, which has seen none, writes too. */
  async race(shop, { key }, oneOf) {
    for (const lifetime of ['owner', 'network'] as const) {
      const first = oneOf(shop.replicas);
      const second = oneOf(shop.replicas.filter((it) => it !== first));
      const [job, isBusyKey] = [`job-${key}`, oneOf([true, false])];
      shop.world.partition([[first.node]]);
      for (let left = oneOf(BURSTS); left > 0; left -= 1)
        first.jobs[lifetime].set(isBusyKey ? job : `row-${left}`, `${left} left`);
      first.jobs[lifetime].set(job, 'done');
      if (oneOf([true, false])) first.jobs[lifetime].delete(job);
      await shop.world.sleep(APART_MS);
      second.jobs[lifetime].set(job, 'cancelled');
      shop.world.heal();
      await shop.check();
      const value = first.jobs[lifetime].get(job);
      if (value !== 'cancelled')
        shop.breach(
          'order',
          `${second.node.name} cancelled ${job} after a burst of ${first.node.name}, but it is ${value ?? 'absent'}`,
        );
    }
  },

  /** Clients only save again what they have saved before. */
  async idle(shop) {
    const heard = (): number => shop.replicas.reduce((sum, it) => sum + it.changesHeard, 0);
    const before = heard();
    for (const replica of shop.replicas) {
      for (const flag of FLAGS) if (replica.owns(flag)) shop.put(replica, flag, replica.get(flag));
    }
    await shop.check();
    if (heard() > before)
      shop.breach('repeats', `watches reported ${heard() - before} repeated values`);
  },
};

function putAll(shop: Shop, replica: Replica, oneOf: OneOf): void {
  for (const flag of FLAGS) shop.put(replica, flag, oneOf(VALUES));
}

/** Spreads requests over some replicas for a time, without waiting for the answers. */
async function serve(
  shop: Shop,
  replicas: readonly Replica[],
  forMs: number,
  oneOf: OneOf,
): Promise<void> {
  for (let round = 0; round < ROUNDS; round += 1) {
    await shop.world.sleep(forMs / ROUNDS / 2);
    shop.put(oneOf(replicas), oneOf(FLAGS), oneOf(VALUES));
    shop.logOut(oneOf(replicas));
    await shop.world.sleep(forMs / ROUNDS / 2);
  }
}
