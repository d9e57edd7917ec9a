import type { AliveMessage, DeadMessage, SuspectMessage } from '../../src/codec/index.ts';
import { MemberComponents } from '../../src/cluster/components.ts';
import { resolvePorts } from '../../src/memberlist/config/ports.ts';
import type { MemberlistDelegates, MemberlistOptions } from '../../src/memberlist/index.ts';
import { resolveMemberlistConfig } from '../../src/memberlist/index.ts';
import type { MemberRecord } from '../../src/memberlist/members/member.ts';
import type { ClaimHandler } from '../../src/memberlist/claims/claims.ts';
import type { Address } from '../../src/runtime/index.ts';
import { hostToBytes, SeededRandom } from '../../src/runtime/index.ts';
import { createMemoryRuntime, MemoryNetwork, VirtualClock } from '../../src/simulator/index.ts';

/*
 * The membership state rules in isolation, without sockets or tickers. Tests feed in claims and inspect
 * the table, the broadcast queue and the events. `asked` records endpoint checks.
 */

/** An endpoint check that the test answers manually. */
export interface Query {
  readonly name: string;
  readonly endpoint: Address;
  readonly answer: (isThere: boolean) => void;
}

/** The rules of a node called `me` at 10.0.0.1. */
export class ClaimsBench {
  readonly clock = new VirtualClock();
  readonly parts: MemberComponents;
  readonly claims: ClaimHandler;
  /** `join a`, `suspect a`, …, in order. */
  readonly events: string[] = [];
  readonly asked: Query[] = [];
  /** Final probes of suspects before they are declared dead. */
  readonly finalProbes: { readonly name: string; readonly answer: () => void; isOver: boolean }[] =
    [];
  /** Members whose port refuses connections. */
  readonly refusing = new Set<string>();
  /** Claims sent directly to the node that they contradict: `alive a 3 to 10.0.0.2`. */
  readonly shown: string[] = [];
  nudges = 0;

  constructor(options: MemberlistOptions = {}, delegates: MemberlistDelegates = {}) {
    const network = new MemoryNetwork({ clock: this.clock, random: new SeededRandom(1) });
    const runtime = createMemoryRuntime({ network, host: '10.0.0.1', seed: 1 });
    const config = resolveMemberlistConfig({ nodeName: 'me', ...options });
    this.parts = new MemberComponents(config, resolvePorts(runtime), delegates);
    const context = this.parts;
    const { claims, gossip, pinger, prober, sender } = this.parts;
    this.claims = claims;
    pinger.check = ({ name, address }, _times, done) => {
      this.asked.push({ name, endpoint: address, answer: done });
      return () => {};
    };
    pinger.pingSuspect = ({ name }, answer) => {
      const probe = { name, answer, isOver: false };
      this.finalProbes.push(probe);
      return () => {
        probe.isOver = true;
      };
    };
    prober.hasClosedPort = ({ name }) => this.refusing.has(name);
    sender.sendTogether = ({ host }, [claim]) => {
      if (claim?.type !== 'alive') return;
      this.shown.push(`alive ${claim.node} ${claim.incarnation} to ${host}`);
    };
    gossip.nudge = gossip.wake = () => {
      this.nudges += 1;
    };
    for (const name of ['join', 'suspect', 'fail', 'leave', 'update'] as const) {
      context.events.listeners.on(name, (member) => this.events.push(`${name} ${member.name}`));
    }
    context.events.listeners.on('nameConflict', ({ existing, claimed }) => {
      this.events.push(`conflict ${existing.name} ${claimed.host}`);
    });
    context.events.listeners.on('warning', ({ code }) => this.events.push(code));
    context.local.amend({
      addressBytes: hostToBytes('10.0.0.1'),
      address: { host: '10.0.0.1', port: 7946 },
    });
    this.claims.announce(new Uint8Array(0));
    this.forget();
  }

  /** Clears the events, the nudge count and the broadcast queue. */
  forget(): void {
    this.events.length = 0;
    this.nudges = 0;
    this.parts.queue.clear();
  }

  /** The record of a node; fails when there is none. */
  record(name: string): MemberRecord {
    const record = this.parts.table.get(name);
    if (record === undefined) throw new Error(`no record of ${name}`);
    return record;
  }

  /** `alive 3` and the like. */
  stateOf(name: string): string {
    const record = this.parts.table.get(name);
    return record === undefined ? 'unknown' : `${record.state} ${record.incarnation}`;
  }

  /** Returns the queued broadcasts as `alive a 3`. Each call counts as one transmit. */
  queued(): string[] {
    const { queue, wire } = this.parts;
    return queue
      .getBroadcasts(0, 1_000_000)
      .map((bytes) => wire.decodePacketMessage(bytes))
      .map((claim) => {
        return 'incarnation' in claim
          ? `${claim.type} ${claim.node} ${claim.incarnation}`
          : claim.type;
      })
      .sort();
  }
}

/** An alive claim, by default from 10.0.0.2. */
export function alive(
  node: string,
  incarnation: number,
  o: Partial<AliveMessage> = {},
): AliveMessage {
  return {
    type: 'alive',
    node,
    incarnation,
    address: hostToBytes('10.0.0.2'),
    port: 7946,
    metadata: new Uint8Array(0),
    versions: Uint8Array.of(1, 5, 2, 0, 0, 0),
    startId: startId(1),
    ...o,
  };
}

export function suspect(node: string, incarnation: number, from = 'other'): SuspectMessage {
  return { type: 'suspect', node, incarnation, from };
}

/** A dead claim. If `from` is the node itself, it is a leave. */
export function dead(node: string, incarnation: number, from = 'other'): DeadMessage {
  return { type: 'dead', node, incarnation, from };
}

/** Four bytes that identify one start of a process. */
export function startId(n: number): Uint8Array {
  return new Uint8Array(4).fill(n);
}
