import type { Uses } from '../member-context.ts';
import { probeIntervalMs } from '../members/formulas.ts';
import type { MemberRecord } from '../members/member.ts';
import { isLivePeer } from '../members/member.ts';
import type { Pinger } from '../packets/pinger.ts';
import type { PushPull } from './push-pull.ts';

/*
 * Spreads news where UDP is blocked. A probe that succeeded only over a stream has carried no gossip, so a push/pull
 * with that member follows it. News then moves in both directions once per probe interval, and costs nothing while
 * packets arrive. A node that leaves cannot wait for its next probe, and tells a few members at once.
 *
 * This runs only under a layer that has a `ReadinessDelegate`, which means in a `NetworkDB`. A plain `Memberlist` does
 * not make these exchanges.
 */

type Context = Uses<'config' | 'delegates' | 'ports' | 'table'> & {
  readonly pinger: Pinger;
  readonly pushPull: Pick<PushPull, 'compareWith' | 'exchange'>;
};

/** For this many probe intervals after a probe that only a stream answered, a leave is also announced over streams. */
const UDP_BLOCKED_INTERVALS = 10;

/** How many further members are pinged, to tell a lost packet from a node without UDP. */
const WITNESSES = 3;

/** The push/pulls that stand in for gossip. */
export class StreamGossip {
  readonly #context: Context;
  #udpBlockedUntil = -Infinity;

  constructor(context: Context) {
    this.#context = context;
  }

  answeredByStream(member: MemberRecord): void {
    const { config, delegates, ports, pushPull } = this.#context;
    if (delegates.readiness === undefined) return;
    this.#udpBlockedUntil = ports.clock.now() + UDP_BLOCKED_INTERVALS * probeIntervalMs(config);
    pushPull.compareWith(member);
  }

  /** Finds out whether packets work at all. @param tookMs - how long a probe took to be answered, only by stream */
  checkPackets(member: MemberRecord, tookMs: number): void {
    const { delegates, pinger, table } = this.#context;
    if (delegates.readiness === undefined) return;
    const peers = [member, ...table.pick(WITNESSES, (it) => isLivePeer(it) && it !== member)];
    let silentCount = 0;
    for (const peer of peers)
      pinger.check(peer, { timeoutMs: 2 * tookMs, tries: 2, retryMs: tookMs }, (hasAnswered) => {
        if (!hasAnswered) silentCount += 1;
        if (silentCount === peers.length) delegates.readiness?.onDeaf(member.name);
      });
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
