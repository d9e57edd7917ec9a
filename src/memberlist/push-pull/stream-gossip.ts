import type { Uses } from '../member-context.ts';
import { probeIntervalMs } from '../members/formulas.ts';
import type { MemberRecord } from '../members/member.ts';
import { isLivePeer } from '../members/member.ts';
import type { PushPull } from './push-pull.ts';

/*
 * Spreads news where UDP is blocked. A probe that succeeded only over a stream has carried no gossip, so a push/pull
 * with that member follows it. News then moves in both directions once per probe interval, and costs nothing while
 * packets arrive. A node that leaves cannot wait for its next probe, and tells a few members at once.
 *
 * This runs only under a layer that has a `ReadinessDelegate`, which means in a `NetworkDB`. A plain `Memberlist` does
 * not make these exchanges.
 */

type Context = Uses<'config' | 'counters' | 'delegates' | 'ports' | 'table'> & {
  readonly pushPull: Pick<PushPull, 'compareWith' | 'exchange'>;
};

/** For this many probe intervals after a probe that only a stream answered, a leave is also announced over streams. */
const UDP_BLOCKED_INTERVALS = 10;

/** The push/pulls that stand in for gossip. */
export class StreamGossip {
  readonly #context: Context;
  #udpBlockedUntil = -Infinity;
  /** How many packets had arrived at the last such probe. */
  #receivedCount = -1;

  constructor(context: Context) {
    this.#context = context;
  }

  answeredByStream(member: MemberRecord): void {
    const { config, counters, delegates, ports, pushPull } = this.#context;
    if (delegates.readiness === undefined) return;
    this.#udpBlockedUntil = ports.clock.now() + UDP_BLOCKED_INTERVALS * probeIntervalMs(config);
    pushPull.compareWith(member);
    const receivedCount = counters.get('packets.received');
    if (receivedCount === this.#receivedCount) delegates.readiness.onDeaf(member.name);
    this.#receivedCount = receivedCount;
  }

  /** @param done - called when the members have answered, or after a probe timeout */
  tellLeave(done: () => void): void {
    const { config, ports, pushPull, table } = this.#context;
    if (ports.clock.now() >= this.#udpBlockedUntil) return done();
    const open = new Set(table.pick(config.gossip.nodes, isLivePeer));
    if (open.size === 0) return done();
    const timer = ports.clock.schedule(config.probe.timeoutMs, done);
    for (const member of [...open]) {
      pushPull.exchange(member.address, false, () => {
        open.delete(member);
        if (open.size > 0) return;
        timer.cancel();
        done();
      });
    }
  }
}
