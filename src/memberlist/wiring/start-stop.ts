import { wireStreamLimits } from '../../codec/index.ts';
import type { Address, GossipError } from '../../runtime/index.ts';
import type { Parts } from './assemble.ts';
import { chooseBindHost } from '../config/advertise.ts';
import type { MemberlistConfig } from '../config/options.ts';

/*
 * Startup and shutdown of a member's components.
 */

/** Binds the sockets and starts receiving. @param done - called with the bound address */
export function listen(
  { core, inbound, server }: Parts,
  done: (error: GossipError | null, bound: Address) => void,
): void {
  const { advertiseAddress, bindAddress, bindPort, limits } = core.config;
  const { transport } = core.ports;
  transport.listen(
    {
      bindAddress: bindAddress ?? chooseBindHost(advertiseAddress, transport.interfaceAddresses()),
      bindPort,
      limits: {
        maxInboundStreams: limits.maxInboundStreams,
        maxStreamBytes: maxStreamBytes(core.config),
        streamIdleMs: limits.streamTimeoutMs,
        dialTimeoutMs: limits.streamTimeoutMs,
      },
    },
    {
      onPacket: (bytes, from) => {
        inbound.onPacket(bytes, from);
      },
      onStream: (connection) => server.accept(connection),
    },
    done,
  );
}

/**
 * Chooses the advertised address.
 *
 * @returns a function that raises any warnings about it; call it once listeners can be attached
 */
export function advertise({ core, ownAddress, sealing }: Parts, bound: Address): () => void {
  const { config, events, local, ports } = core;
  const { host, doubt } = ownAddress.choose(bound);
  ports.logger.debug({ bound, advertised: local.address }, 'listening');
  return () => {
    const isChosen = bound.host === '0.0.0.0' || bound.host === '::';
    if (doubt === 'loopback' && isChosen && config.advertiseAddress === null) {
      const text =
        'this machine has no address that peers can reach, so loopback is advertised: set advertiseAddress';
      events.warn('WARN_ADVERTISE_LOOPBACK', text, { host });
    }
    sealing.look();
  };
}

/** Stops all tickers, streams and timers. Resolves once the sockets are closed. */
export async function stopParts(parts: Parts): Promise<void> {
  const { core, acks, answers, client, gossip, inbound, prober } = parts;
  const { clusterKeys, pushPull, rejoin, rules, sealing, server } = parts;
  const keysSaved = new Promise<void>((resolve) => {
    clusterKeys.stop(resolve);
  });
  inbound.stop();
  gossip.stop();
  prober.stop();
  pushPull.stop();
  rejoin.stop();
  answers.stop();
  sealing.stop();
  client.stop();
  parts.questions.stop();
  parts.standing.stop();
  server.stop();
  rules.close();
  acks.clear();
  await new Promise<void>((resolve) => {
    core.ports.transport.close(resolve);
  });
  await keysSaved;
  core.events.listeners.clear();
  core.queue.clear();
  core.newcomers.clear();
  core.userQueue.clear();
}

/** Maximum bytes per inbound stream. A push/pull must fit even if the user message limit is low. */
function maxStreamBytes({ limits, wire }: MemberlistConfig): number {
  const recordBytes = wire === 'memberlist' ? wireStreamLimits(wire).maxMessageBytes : 0;
  return Math.max(limits.maxStreamMessageBytes, recordBytes) + STREAM_FRAMING_BYTES;
}

const STREAM_FRAMING_BYTES = 1024 * 1024;
