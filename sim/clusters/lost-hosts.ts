import type { MemoryNetwork } from '../../src/simulator/index.ts';

/**
 * Makes a crash look like a lost machine. The host of a killed process refuses connections, so peers notice
 * within a second. Dials to a lost machine time out instead.
 *
 * @param hosts - addresses of the machines that are gone, now or later
 */
export function loseHosts(network: MemoryNetwork, hosts: ReadonlySet<string>): void {
  network.dropDial = (_from, { host }) => hosts.has(host);
}
