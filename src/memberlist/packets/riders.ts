import type { Address } from '../../runtime/index.ts';
import { formatAddress } from '../../runtime/index.ts';

/** A message that waits for a moment, to share a packet that goes to its recipients anyway. */
export interface Rider {
  /** The recipients that have not had it, by the text of their address. */
  readonly to: Map<string, Address>;
  /** Called whenever it leaves for a recipient. */
  message(): Uint8Array;
}

export function riderOf(to: readonly Address[], message: Uint8Array): Rider {
  return { to: new Map(to.map((it) => [formatAddress(it), it])), message: () => message };
}

/** The recipients that get the same riders, and so can share a sealed packet. */
export interface RiderGroup {
  readonly to: Address[];
  readonly messages: readonly Uint8Array[];
}

/** Takes the waiting messages for the recipients of a packet, oldest first. */
export function takeRiders(riders: Set<Rider>, to: readonly Address[]): RiderGroup[] {
  const waiting = [...riders];
  const groups = new Map<string, RiderGroup>();
  for (const address of to) {
    const text = formatAddress(address);
    const rides = waiting.map((rider) => rider.to.delete(text));
    const group = groups.get(rides.join()) ?? {
      to: [],
      messages: waiting.filter((_, at) => rides[at]).map((rider) => rider.message()),
    };
    groups.set(rides.join(), group);
    group.to.push(address);
  }
  for (const rider of waiting) if (rider.to.size === 0) riders.delete(rider);
  return [...groups.values()];
}
