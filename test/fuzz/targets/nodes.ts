import type { StreamMessage } from '../../../src/codec/index.ts';
import {
  encodePacketMessage,
  encodeStreamMessage,
  MESSAGE_TYPE,
} from '../../../src/codec/index.ts';
import type { MemberlistOptions, RuntimeOptions } from '../../../src/memberlist/index.ts';
import type {
  Address,
  Logger,
  StreamConnection,
  StreamHandlers,
  TransportHandlers,
} from '../../../src/runtime/index.ts';
import { GossipError } from '../../../src/runtime/index.ts';
import type { MemoryRuntime } from '../../../src/simulator/index.ts';
import { DbCluster } from '../../../testkit/cluster.ts';
import {
  joined,
  PACKET_MESSAGES,
  PUSH_PULL_NODES,
  STREAM_MESSAGES,
  SUMMED_PUSH_PULLS,
  utf8,
} from '../samples.ts';
import { GOSSIP_SEEDS } from './tables.ts';
import type { FuzzTarget } from '../target.ts';
import { noiseOf } from '../wires.ts';

/**
 * Fuzzes whole nodes, to reach the protocol logic behind the decoders. A node in virtual time receives each input as a
 * packet or stream from a peer in its ring. A handler must not throw, and may log only this package's errors.
 */

const PEER: Address = { host: '10.9.9.9', port: 7946 };
/** Small caps, so that they are reached. */
const LIMITS = { maxMembers: 64, maxEntries: 256, maxNetworks: 16, maxNodes: 64 };
const NOISE = noiseOf();
const HOST = '10.0.0.1';
const OPTIONS: MemberlistOptions = { nodeName: 'n1', profile: 'local' };

/** The node that receives the inputs. */
class Victim extends DbCluster {
  #handlers: TransportHandlers | null = null;
  #failure: TypeError | null = null;

  async start(): Promise<void> {
    const { db } = await this.spawnDb({ ...OPTIONS, limits: LIMITS }, HOST);
    db.joinNetwork('prod').catch(() => undefined);
    db.on('warning', () => undefined);
  }

  protected override portsOf(runtime: MemoryRuntime): RuntimeOptions {
    const { transport } = runtime;
    const listen = transport.listen.bind(transport);
    transport.listen = (options, handlers, done) => {
      this.#handlers = handlers;
      listen(options, handlers, done);
    };
    return { ...runtime, logger: this.#logger() };
  }

  packet(bytes: Uint8Array): void {
    this.#handlers?.onPacket(bytes, PEER);
    this.#afterwards();
  }

  /** Makes a handshake, and sends the plaintext. */
  request(plaintext: Uint8Array): void {
    const dialler = NOISE.dial(false, () => undefined);
    let isOpen = false;
    const handlers = this.#handlers?.onStream(
      connectionTo((reply) => {
        if (!isOpen) dialler.opener.push(reply);
        isOpen = true;
      }),
    );
    handlers?.onData(dialler.hello());
    const bytes = joined([...dialler.sealer.push(plaintext), ...dialler.sealer.finish()]);
    this.#send(handlers, bytes);
  }

  stream(bytes: Uint8Array): void {
    this.#send(this.#handlers?.onStream(connectionTo(() => undefined)), bytes);
  }

  #send(handlers: StreamHandlers | undefined, bytes: Uint8Array): void {
    for (let at = 0; at < bytes.length; at += 1000) handlers?.onData(bytes.slice(at, at + 1000));
    handlers?.onEnd?.();
    handlers?.onClose(null);
    this.#afterwards();
  }

  /** Advances the clock, so that tickers, timeouts and sliced work run. */
  rest(): void {
    this.clock.runFor(50);
  }

  #afterwards(): void {
    if (this.#failure === null) return;
    const failure = this.#failure;
    this.#failure = null;
    throw failure;
  }

  #logger(): Logger {
    return {
      debug: () => undefined,
      info: () => undefined,
      warn: () => undefined,
      error: ({ error }, message) => {
        // A GossipError reports bad input from the peer. Any other error is our bug.
        if (!(error instanceof Error) || error instanceof GossipError) return;
        this.#failure = new TypeError(`${message}: ${error.stack ?? error.message}`);
      },
    };
  }
}

function connectionTo(hear: (bytes: Uint8Array) => void): StreamConnection {
  const write = (bytes: Uint8Array): boolean => (hear(bytes), true);
  return { remote: PEER, write, end: () => undefined, destroy: () => undefined };
}

function victimTarget(
  o: Pick<FuzzTarget, 'name' | 'seeds'> & { hear: (victim: Victim, bytes: Uint8Array) => void },
): FuzzTarget {
  let victim = new Victim();
  return {
    name: o.name,
    seeds: o.seeds,
    run: (bytes) => {
      o.hear(victim, bytes);
    },
    prepare: async () => {
      victim = new Victim();
      await victim.start();
    },
    rest: () => {
      victim.rest();
    },
    finish: async () => victim.close(),
  };
}

/** The targets that are whole nodes. */
export function nodeTargets(): FuzzTarget[] {
  const userPackets = GOSSIP_SEEDS.map((gossip) =>
    joined([Uint8Array.of(MESSAGE_TYPE.user), gossip]),
  );
  const gossipStreams = GOSSIP_SEEDS.flatMap((gossip): StreamMessage[] => [
    { type: 'user', payload: gossip },
    { type: 'pushPull', join: true, nodes: PUSH_PULL_NODES, userState: gossip },
  ]);
  return [
    victimTarget({
      name: 'node, packets',
      seeds: [...PACKET_MESSAGES.map(encodePacketMessage), ...userPackets],
      hear: (victim, bytes) => victim.packet(bytes),
    }),
    victimTarget({
      name: 'node, streams',
      seeds: [...STREAM_MESSAGES, ...gossipStreams].map((m) => joined(encodeStreamMessage(m))),
      hear: (victim, bytes) => victim.request(bytes),
    }),
    victimTarget({
      name: 'node, record sums',
      seeds: SUMMED_PUSH_PULLS.map((m) => joined(encodeStreamMessage(m))),
      hear: (victim, bytes) => victim.request(bytes),
    }),
    victimTarget({
      name: 'node, bytes of a stream',
      seeds: [NOISE.dial(false, () => undefined).hello(), utf8('GET / HTTP/1.1')],
      hear: (victim, bytes) => victim.stream(bytes),
    }),
  ];
}
