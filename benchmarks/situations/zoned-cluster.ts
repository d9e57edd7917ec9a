import { TableCluster } from '../../sim/tables/cluster.ts';
import type { RuntimeOptions } from '../../src/memberlist/index.ts';
import type { Transport } from '../../src/runtime/index.ts';
import type { MemoryRuntime } from '../../src/simulator/index.ts';
import { countedTransport } from '../../testkit/counted-transport.ts';
import { hostOf, turn } from '../../testkit/memberlists.ts';

/* Encrypted members in three zones, in virtual time, and what they send. */

/** What all members have sent. Bytes include the headers of IP, UDP and TCP, but not TCP's own acknowledgements. */
export interface Traffic {
  bytes: number;
  bytesAcrossZones: number;
  /** Packets, writes to connections, and dials. */
  sends: number;
}

const ZONES = 3;
const KEY = new Uint8Array(32).fill(7);

/** A cluster that counts its traffic. */
export class ZonedCluster extends TableCluster {
  readonly #total: Traffic = { bytes: 0, bytesAcrossZones: 0, sends: 0 };
  readonly #zones = new Map<string, number>();

  /** Starts members that do not know each other yet. */
  static async start(size: number): Promise<ZonedCluster> {
    const cluster = new ZonedCluster({ seed: 1, links: { latencyMs: 0.5 } });
    for (let at = 0; at < size; at += 1) {
      await cluster.add({ tags: { zone: `z${at % ZONES}` }, encryption: { keys: [KEY] } });
    }
    return cluster;
  }

  protected override portsOf(runtime: MemoryRuntime): RuntimeOptions {
    const host = hostOf('10.1', this.members.length + 1);
    this.#zones.set(host, this.#zones.size % ZONES);
    return { ...runtime, transport: this.#counted(host, runtime.transport) };
  }

  /** Lets time pass, and promises settle. */
  async pass(durationMs: number, stepMs = 10): Promise<void> {
    for (let leftMs = durationMs; leftMs > 0; leftMs -= stepMs) {
      await turn();
      this.clock.runFor(Math.min(stepMs, leftMs));
    }
  }

  async trafficOf(work: () => Promise<unknown>): Promise<Traffic> {
    const before = { ...this.#total };
    await work();
    const { bytes, bytesAcrossZones, sends } = this.#total;
    return {
      bytes: bytes - before.bytes,
      bytesAcrossZones: bytesAcrossZones - before.bytesAcrossZones,
      sends: sends - before.sends,
    };
  }

  #counted(host: string, transport: Transport): Transport {
    return countedTransport(transport, (_, to, bytes) => {
      this.#total.bytes += bytes;
      this.#total.sends += 1;
      if (this.#zones.get(to.host) !== this.#zones.get(host)) this.#total.bytesAcrossZones += bytes;
    });
  }
}
