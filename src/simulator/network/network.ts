import type { Address, Clock, Random } from '../../runtime/index.ts';
import type { CutDirection } from '../arguments.ts';
import {
  checkAboveZero,
  checkCut,
  checkDirection,
  checkDuration,
  checkGroups,
  checkList,
  checkMode,
  checkObject,
  checkSomeGroup,
  checkTwoHosts,
  hostGiven,
  tolerateOptions,
} from '../arguments.ts';
import type { DialFilter, PacketFilter, PacketObserver } from './fabric.ts';
import { Fabric } from './fabric.ts';
import type { CutMode, LinkSettings } from './paths.ts';
import { PortTable } from './port-table.ts';
import type { MemoryTransportOptions } from './transport.ts';
import { MemoryTransport } from './transport.ts';

/** Collaborators and the settings of every link; see {@link LinkSettings} for the defaults. */
export interface MemoryNetworkOptions extends Partial<LinkSettings> {
  /** Usually a `VirtualClock`; any clock works. */
  readonly clock: Clock;
  /** Drives loss, jitter and other random faults. The same seed gives the same run. */
  readonly random: Random;
}

/**
 * Hosts, the links between them, and their faults.
 *
 * Only copies of bytes cross the network. Faults apply to hosts, which are IP addresses and may have
 * several transports. Invalid arguments throw `ERR_ARGUMENT_INVALID`; invalid link settings throw
 * `ERR_CONFIG_INVALID`.
 */
export class MemoryNetwork {
  readonly clock: Clock;
  readonly #fabric: Fabric;
  readonly #ports = new PortTable<MemoryTransport>();
  #report: (text: string) => void = () => undefined;
  #guard: () => void = () => undefined;
  readonly #settled = new Map<string, string>();

  constructor({ clock, random, ...settings }: MemoryNetworkOptions) {
    this.clock = clock;
    this.#fabric = new Fabric(clock, random);
    this.#fabric.links.change(settings);
  }

  /** A transport for one process on the host; it holds no port until it listens. */
  transport(options: MemoryTransportOptions): MemoryTransport {
    tolerateOptions('transport', options, ['host', 'interfaces']);
    return new MemoryTransport(this.#fabric, this.#ports, options);
  }

  /** Changes every link that has no settings of its own. */
  setLinks(changes: Partial<LinkSettings>): void {
    this.#guard();
    checkObject('changes', changes);
    this.#fabric.links.change(changes);
    this.#report(`links ${JSON.stringify(changes)}`);
  }

  /** Changes the link in the direction from one host to the other. */
  setLink(from: string, to: string, changes: Partial<LinkSettings>): void {
    this.#guard();
    checkObject('changes', changes);
    const [a, b] = [hostGiven('from', from), hostGiven('to', to)];
    this.#fabric.links.changeOne(a, b, changes);
    for (const host of [a, b]) this.#settled.set(host, 'setLink');
    this.#report(`link ${a} > ${b} ${JSON.stringify(changes)}`);
  }

  /** Sets `lossRate` of every link that has no settings of its own. Streams have `streamLossRate`. */
  setLoss(lossRate: number): void {
    this.setLinks({ lossRate });
  }

  /**
   * Limits a host's combined packet and stream output. Up to 1 MiB of packets can queue.
   *
   * @param bytesPerSecond - above 0, or null for no limit
   */
  setBandwidth(host: string, bytesPerSecond: number | null): void {
    this.#guard();
    if (bytesPerSecond !== null) checkAboveZero('bytesPerSecond', bytesPerSecond);
    const at = hostGiven('host', host);
    this.#fabric.setBandwidth(at, bytesPerSecond);
    this.#settled.set(at, 'setBandwidth');
    const limit = bytesPerSecond === null ? 'without limit' : `${bytesPerSecond} bytes a second`;
    this.#report(`bandwidth of ${at} ${limit}`);
  }

  /** Cuts the link between two hosts, both ways or only from `a` to `b`, for all traffic or one kind. */
  cut(a: string, b: string, direction: CutDirection = 'both', mode: CutMode = 'all'): void {
    this.#guard();
    const [from, to] = twoHosts(a, b);
    checkCut(direction, mode);
    this.#report(`cut ${from} ${direction === 'both' ? '<>' : '>'} ${to}, ${mode}`);
    this.#fabric.links.cut(from, to, mode);
    if (direction === 'both') this.#fabric.links.cut(to, from, mode);
  }

  /** Undoes {@link MemoryNetwork.cut}. */
  mend(a: string, b: string, direction: CutDirection = 'both', mode: CutMode = 'all'): void {
    this.#guard();
    const [from, to] = twoHosts(a, b);
    checkCut(direction, mode);
    this.#report(`mended ${from} ${direction === 'both' ? '' : '> '}${to}, ${mode}`);
    this.#fabric.links.mend(from, to, mode);
    if (direction === 'both') this.#fabric.links.mend(to, from, mode);
  }

  /**
   * Holds back traffic between two hosts for `durationMs`, both ways or only from `a` to `b`. It then
   * arrives in order, as after a stalled route.
   */
  clog(a: string, b: string, durationMs: number, direction: CutDirection = 'both'): void {
    this.#guard();
    const [from, to] = twoHosts(a, b);
    checkDuration('durationMs', durationMs);
    checkDirection(direction);
    const way = direction === 'both' ? '' : '> ';
    this.#report(`clogged ${from} ${way}${to} for ${durationMs} ms`);
    const until = this.clock.now() + durationMs;
    this.#fabric.links.clog(from, to, until);
    if (direction === 'both') this.#fabric.links.clog(to, from, until);
  }

  /**
   * Restricts hosts to their own group. Replaces any earlier partition of the same kind of traffic.
   *
   * @param groups - unlisted hosts form one more group
   */
  partition(groups: readonly (readonly string[])[], mode: CutMode = 'all'): void {
    this.#guard();
    checkList('groups', groups);
    const hosts = groups.map((group, at) => {
      checkList(`groups[${at}]`, group);
      return group.map((host) => hostGiven(`groups[${at}]`, host));
    });
    checkGroups(hosts);
    checkSomeGroup(hosts);
    checkMode(mode);
    this.#report(`split ${hosts.map((group) => group.join(' ')).join(' | ')}, ${mode}`);
    this.#fabric.links.partition(hosts, mode);
  }

  /** Ends partitions, cuts and clogs. Keeps link settings. */
  heal(): void {
    this.#guard();
    this.#report('healed');
    this.#fabric.links.heal();
  }

  /** Milliseconds until all traffic delayed by clogs, uplinks and lost stream packets has arrived, even after healing. @internal */
  get heldMs(): number {
    return Math.max(0, this.#fabric.heldUntil - this.#fabric.clock.now());
  }

  /** Hosts with their own settings, and the method that last set them. @internal */
  get settled(): ReadonlyMap<string, string> {
    return this.#settled;
  }

  /** Runs before every fault or setting, and throws once changes are no longer allowed. @internal */
  set guard(guard: () => void) {
    this.#guard = guard;
  }

  /** Whether any link is cut, by itself or by a partition. @internal */
  get hasCuts(): boolean {
    return this.#fabric.links.hasCuts;
  }

  /** Whether packets, streams or both do not pass from one host to the other. @internal */
  isCut(from: string, to: string): boolean {
    const { links } = this.#fabric;
    return links.isCut(from, to, 'packets') || links.isCut(from, to, 'streams');
  }

  /** Called with a description of every fault and setting. @internal */
  set onChange(report: (text: string) => void) {
    this.#report = report;
  }

  /** Kills the process behind a transport: it falls silent, its streams break, its port is free. */
  crash(transport: MemoryTransport): void {
    transport.crash();
  }

  /** Whether a transport listens there. */
  isBound({ host, port }: Address): boolean {
    return this.#ports.find(host, port) !== undefined;
  }

  /** Observes every datagram as it is sent, including lost ones; null to disable. */
  set onPacket(observer: PacketObserver | null) {
    this.#fabric.observe = observer;
  }

  /** Observes both addresses of every stream as it is accepted; null to disable. @internal */
  set onStream(observer: ((from: Address, to: Address) => void) | null) {
    this.#fabric.observeStream = observer;
  }

  /** Drops datagrams for which the filter returns true, in addition to link loss; null to disable. */
  set dropPacket(filter: PacketFilter | null) {
    this.#fabric.drop = filter;
  }

  /** Drops a connection attempt if the filter returns true, or refuses it on `refuse`; null to disable. */
  set dropDial(filter: DialFilter | null) {
    this.#fabric.dropDial = filter;
  }

  /** While true, every new connection that is meant to stay open is reset. Short exchanges still work. */
  set refusesLinks(isRefusing: boolean) {
    this.#fabric.refusesLinks = isRefusing;
  }

  /**
   * Returns a copy of the traffic counters.
   *
   * - Packets: `sent`, `bytes`, `delivered`, `duplicated`.
   * - Delayed packets: `reordered` (including duplicates), `jittered`, `clogged`.
   * - Undelivered packets: `lost`, `cut`, `tooLarge`, `dropped`, `overflowed`, `unheard`.
   * - Streams: `opened` (counts both ends), `refused`, `linksRefused`, `bytes`, `segments` (one for each write), `clogged` (delayed segments),
   *   `lost` (packets that had to be resent).
   */
  counters(): Record<string, number> {
    return this.#fabric.counters.snapshot();
  }
}

function twoHosts(a: string, b: string): readonly [string, string] {
  const hosts = [hostGiven('a', a), hostGiven('b', b)] as const;
  checkTwoHosts(...hosts);
  return hosts;
}
