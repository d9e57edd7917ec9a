import type { Network } from '../../networkdb/index.ts';
import type { Sighting } from './instances.ts';
import type { InstanceState } from './registration.ts';

/*
 * Tells `networkdb events` when an instance leaves the list and when it returns. Its own member knows the reason best,
 * but cannot record its death, and takes its events with it when it stops. So the others record what they see too. The
 * tools merge these events and show the longest text, which is that of the instance's own member.
 */

const REASONS: Readonly<Partial<Record<InstanceState, string>>> = {
  withdrawn: 'its program has withdrawn it',
  draining: 'its member drains or stops',
  left: 'its member has left the network',
  'write refused': 'the table has refused its value',
};

/** The events of one service on one node. */
export class Trace {
  readonly #network: Network;
  readonly #service: string;
  #state: InstanceState = 'withdrawn';
  #detail = '';

  constructor(network: Network, service: string) {
    this.#network = network;
    this.#service = service;
  }

  /** Takes the state of this member's instance. @param detail - how its check has failed, or empty */
  own(state: InstanceState, detail: string): void {
    const before = this.#state;
    const failsOtherwise = isOfCheck(state) && detail !== this.#detail;
    this.#state = state;
    this.#detail = detail;
    if (state === before && !failsOtherwise) return;
    const { name } = this.#network.node;
    const reason = REASONS[state] ?? `its ${state} ${detail}`.trim();
    if (state === 'listed')
      this.#record('listed', name, isOfCheck(before) ? 'its check passes' : '');
    else if (before === 'listed' || isOfCheck(state) || state === 'write refused')
      this.#record('unlisted', name, reason);
  }

  /** Takes a change in the list. What a member learns by joining or leaving is no event. */
  seen(member: string, sighting: Sighting): void {
    const { node, standing } = this.#network;
    if (member === node.name || standing === 'joining' || standing === 'left') return;
    if (sighting === 'listed') this.#record('listed', member, '');
    else this.#record('unlisted', member, sighting);
  }

  #record(kind: string, member: string, reason: string): void {
    const instance = `${this.#network.name}/${this.#service} on ${member}`;
    this.#network.node.recordEvent?.(
      kind,
      reason === '' ? instance : `${instance}: ${reason}`,
      instance,
    );
  }
}

function isOfCheck(state: InstanceState): boolean {
  return state.startsWith('check ');
}
