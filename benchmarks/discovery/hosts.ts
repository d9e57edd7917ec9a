import { readFileSync } from 'node:fs';

import { Child } from '../../testkit/child.ts';
import { UsageError } from '../../testkit/report/command.ts';
import { outputOf } from '../framework/output.ts';
import { BACKEND_HOST, GATEWAY_HOSTS, REQUEST_PORTS } from './addresses.ts';

const LIMIT_MS = 20_000;
const ETHERNET_HEADER_BYTES = 14;

/**
 * The hosts of one side: a network namespace for the backends and one for each gateway, on a bridge. Their processes can
 * use fixed ports and reach nothing outside, and the kernel counts their traffic apart from all other.
 */
export class Hosts {
  /** By address, the process that keeps a namespace alive. */
  readonly #holders = new Map<string, Child>();
  readonly #withFirewall = new Set<string>();

  /** @throws UsageError if the system gives us no namespaces */
  static async open(): Promise<Hosts> {
    const hosts = new Hosts();
    try {
      await hosts.#connect();
    } catch (cause) {
      hosts.close();
      const needs = 'Linux, unshare, nsenter, ip, and root or user namespaces';
      const text = `each side gets network namespaces, which needs ${needs}`;
      throw new UsageError(`${text}: ${(cause as Error).message}`, { cause });
    }
    return hosts;
  }

  /** The command that runs the rest of its arguments on a host. */
  launcher(host: string): string[] {
    const { pid } = this.#holders.get(host)!;
    return ['nsenter', '--target', `${pid}`, '--user', '--net', '--preserve-credentials'];
  }

  /** Drops what the first gateway sends to a backend's port. */
  block(port: number): Promise<void> {
    return this.#filter(BACKEND_HOST, `ip saddr ${GATEWAY_HOSTS[0]} tcp dport ${port} drop`);
  }

  /** Lets only requests and their answers pass between the gateways and the rest. */
  async cutOffGateways(): Promise<void> {
    const ports = `${REQUEST_PORTS.first}-${REQUEST_PORTS.last}`;
    const rules = (from: string): string =>
      `tcp dport ${ports} accept; tcp sport ${ports} accept; ip saddr { ${from} } drop`;
    await Promise.all([
      this.#filter(BACKEND_HOST, rules(GATEWAY_HOSTS.join())),
      ...GATEWAY_HOSTS.map((host) => this.#filter(host, rules(BACKEND_HOST))),
    ]);
  }

  async heal(): Promise<void> {
    for (const host of this.#withFirewall) await this.#run(host, 'nft delete table ip faults');
    this.#withFirewall.clear();
  }

  /** What has been sent so far. Bytes include the headers of IP, UDP and TCP. */
  sent(): { readonly bytes: number; readonly packets: number } {
    const sum = { bytes: 0, packets: 0 };
    for (const { pid } of this.#holders.values()) {
      const devices = readFileSync(`/proc/${pid}/net/dev`, 'utf8');
      const rows = devices.matchAll(/\b(lo|eth0):\s*(?:\d+\s+){8}(\d+)\s+(\d+)/g);
      for (const [, name, bytes, packets] of rows) {
        sum.bytes += Number(bytes) - (name === 'lo' ? 0 : ETHERNET_HEADER_BYTES * Number(packets));
        sum.packets += Number(packets);
      }
    }
    return sum;
  }

  close(): void {
    for (const holder of this.#holders.values()) holder.kill();
  }

  async #connect(): Promise<void> {
    // Without an address of IPv6, an interface sends nothing by itself.
    const up = (name: string): string =>
      `ip link set ${name} addrgenmode none || true; ip link set ${name} up`;
    await this.#hold(BACKEND_HOST, ['unshare', '--map-root-user', '--net']);
    await this.#run(BACKEND_HOST, 'ip link add eth0 type bridge mcast_snooping 0');
    for (const [at, host] of GATEWAY_HOSTS.entries()) {
      const pid = await this.#hold(host, [...this.launcher(BACKEND_HOST), 'unshare', '--net']);
      const cable = `ip link add to${at} master eth0 type veth peer name eth0 netns ${pid}`;
      await this.#run(BACKEND_HOST, `${cable}; ${up(`to${at}`)}`);
    }
    for (const host of this.#holders.keys())
      await this.#run(host, `ip address add ${host}/24 dev eth0; ${up('eth0')}`);
  }

  /** @returns the holder's process id */
  async #hold(host: string, unshare: readonly string[]): Promise<number> {
    // `cat` ends with its input, and so with this process.
    const script = 'ip link set lo up && echo up >&2 && exec cat';
    const holder = new Child([...unshare, 'sh', '-c', script], { messages: 'lines' });
    this.#holders.set(host, holder);
    await holder.prints(/^up$/m, LIMIT_MS);
    return holder.pid;
  }

  /** Filters on arrival, because the sender would get an error from a rule on its own host. */
  #filter(host: string, rules: string): Promise<void> {
    this.#withFirewall.add(host);
    const chain = `chain arrivals { type filter hook input priority 0; ${rules}; }`;
    return this.#run(host, `nft 'table ip faults { ${chain}; }'`);
  }

  async #run(host: string, script: string): Promise<void> {
    const [program, ...args] = this.launcher(host);
    await outputOf(program!, [...args, 'sh', '-ec', script], { timeout: LIMIT_MS });
  }
}
