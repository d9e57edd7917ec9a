import type {
  Member,
  Memberlist,
  MemberlistDelegates,
  MemberSender,
  StandingDialler,
  WarningCode,
} from '../../memberlist/index.ts';
import type { Address, Clock, LogFields } from '../../runtime/index.ts';
import { sharedAddress, StateError } from '../../runtime/index.ts';
import { NO_BYTES, sharedBytes } from '../../codec/index.ts';
import { announces, encodeCapabilities, FEATURE, LOCAL_FEATURES } from '../store/capabilities.ts';
import type { ClusterNode, Membership } from '../config/ports.ts';
import type { MembershipHandler } from './membership-events.ts';

/**
 * Adapts `Memberlist` to the tables' `Membership` interface.
 *
 * The tables must exist first, because the memberlist announces the local node during startup.
 * Until it is attached, the adapter behaves as a single-node cluster that cannot send.
 */
export class MembershipAdapter implements Membership {
  readonly localName: string;
  sender: MemberSender = { packetRoomBytes: 0, sendToMembers: () => undefined };
  readonly #clock: Clock;
  #memberlist: Memberlist | null = null;

  constructor(localName: string, clock: Clock) {
    this.localName = localName;
    this.#clock = clock;
  }

  /** Forwards all later calls to the running memberlist. */
  attach(memberlist: Memberlist): void {
    this.#memberlist = memberlist;
    this.sender = memberlist.sender;
  }

  isSuspect(node: string): boolean {
    return this.#memberlist?.member(node)?.state === 'suspect';
  }

  sendStream(
    node: string | Address,
    message: Uint8Array,
    done: (error: Error | null) => void,
  ): void {
    const memberlist = this.#memberlist;
    const to = typeof node === 'string' ? this.#endpointOf(node) : node;
    try {
      if (memberlist === null || to === null) {
        throw new StateError('ERR_MEMBER_UNKNOWN', 'the recipient is unknown', { node });
      }
      memberlist.sendStream(to, message, done);
    } catch (error) {
      this.#clock.schedule(0, () => {
        done(error as Error);
      });
    }
  }

  get maxStreamMessageBytes(): number {
    return this.#memberlist?.standing.maxMessageBytes ?? 0;
  }

  openStream(node: string, greeting: Uint8Array, dialler: StandingDialler): () => void {
    const endpoint = this.#endpointOf(node);
    if (this.#memberlist !== null && endpoint !== null) {
      return this.#memberlist.standing.dial({ node, endpoint }, greeting, dialler);
    }
    const timer = this.#clock.schedule(0, () => {
      dialler.onFailed(new StateError('ERR_MEMBER_UNKNOWN', 'the recipient is unknown', { node }));
    });
    return () => {
      timer.cancel();
    };
  }

  nudge(): void {
    this.#memberlist?.nudge();
  }

  warn(code: WarningCode, message: string, fields: LogFields): void {
    this.#memberlist?.warn(code, message, fields);
  }

  #endpointOf(node: string): Address | null {
    const member = this.#memberlist?.member(node);
    return member === undefined ? null : { host: member.host, port: member.port };
  }
}

/**
 * Wraps the tables' handlers as memberlist delegates.
 *
 * @param goLevel - the Go NetworkDB level to announce in our metadata, or null if no Go node reads it
 */
export function delegatesOf(
  events: MembershipHandler,
  goLevel: number | null,
): MemberlistDelegates {
  return {
    user: {
      localMetadata: () => encodeCapabilities(LOCAL_FEATURES, NO_BYTES, goLevel),
      followsKeyRotation: (metadata) => announces(metadata, FEATURE.keyRotation),
      onUserMessage: events.message,
      getBroadcasts: events.getBroadcasts.bind(events),
      hasBroadcasts: events.hasBroadcasts.bind(events),
      stateSum: events.stateSum.bind(events),
      differingState: (peerSum) => events.localState(false, peerSum),
      localState: events.localState.bind(events),
      mergeRemoteState: events.mergeRemoteState.bind(events),
    },
    ping: {
      ackPayload: (asker) => events.probedBy(asker),
      onPingComplete: ({ name }, _roundTripMs, payload) => {
        events.probeAnswered(name, payload);
      },
    },
    standing: (greeting, stream) => events.streamOffered(greeting, stream),
    observer: {
      onJoin: (member, startId) => {
        events.nodeJoined(clusterNode(member, startId));
      },
      onLeave: (member, startId) => {
        events.nodeGone(clusterNode(member, startId));
      },
      onUpdate: (member) => {
        events.nodeUpdated(clusterNode(member));
      },
    },
  };
}

function clusterNode(member: Member, startId: Uint8Array = NO_BYTES): ClusterNode {
  const { name, host, port, metadata, state } = member;
  const address = sharedAddress(host, port);
  return { name, address, metadata: sharedBytes(metadata), hasLeft: state === 'left', startId };
}
