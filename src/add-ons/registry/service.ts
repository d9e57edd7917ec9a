import type { LocalNode, Network, Table } from '../../networkdb/index.ts';
import { randomBelow, sharedState } from '../../runtime/index.ts';
import { Instances } from './instances.ts';
import type { RegistryNode } from './node.ts';
import { registryNode } from './node.ts';
import { Registration } from './registration.ts';
import { reportsOf } from './reports.ts';

/*
 * What all handles of one service on a node have in common, also those from another copy of this module. A member has
 * one entry for a service, so two handles that each checked and wrote it would undo each other's writes.
 *
 * Format 1: the table `registry:1:SERVICE` has an ephemeral entry for each listed instance. Its key is the member's
 * name, and its value is what the service's codec encodes.
 */

const TABLE_PREFIX = 'registry:1:';

/** A subscription or a wait. */
export interface Observer {
  /** The list may have changed. Must not throw. */
  changed(): void;
  /** The node has closed. */
  ended(): void;
}

const byNode = sharedState('registries 1', () => new WeakMap<LocalNode, Map<string, Service>>());

/** The name of a service's table. */
export function tableOf(service: string): string {
  return TABLE_PREFIX + service;
}

/** One service on one network of one node. */
export class Service {
  readonly name: string;
  readonly network: Network;
  readonly node: RegistryNode;
  readonly table: Table<Uint8Array>;
  readonly instances: Instances;
  readonly registration: Registration;
  readonly observers: Set<Observer> = new Set();
  /** The handle that has registered last. Closing another one leaves the instance listed. */
  registrant: object | null = null;
  /** The counters of `pick()`. Retries have their own, or each first try would go to the instance that fails. */
  readonly turns: { first: number; retry: number };
  isRead = false;
  readonly #cleanUps: (() => void)[];
  #users = 0;
  #isNotifying = false;

  /** Adds a user to a service, and opens the service for the first one. */
  static open(network: Network, name: string): Service {
    const key = JSON.stringify([network.name, name]);
    const open = byNode.get(network.node) ?? new Map<string, Service>();
    byNode.set(network.node, open);
    const service = open.get(key) ?? new Service(network, name, () => open.delete(key));
    open.set(key, service);
    service.addUser();
    return service;
  }

  private constructor(network: Network, name: string, onEnd: () => void) {
    const node = registryNode(network.node);
    this.name = name;
    this.network = network;
    this.node = node;
    this.table = network.table(tableOf(name));
    // Readers that start together would otherwise all send their first requests to one instance.
    const turn = randomBelow(node.random, 2 ** 20);
    this.turns = { first: turn, retry: turn };
    this.instances = new Instances(network, node, this.table, () => this.#notifySoon());
    this.registration = new Registration({
      name,
      network,
      node,
      table: this.table,
      isReadHere: () => this.isRead,
      onWritten: () => this.instances.refresh(node.name),
    });
    const changes = this.table.watch({ local: true, overflow: 'resync' });
    this.instances.refreshAll();
    this.#cleanUps = [
      onEnd,
      () => void changes.return(),
      node.beforeStop(() => this.registration.stop()),
      node.beforeLeave(() => void this.registration.stop()),
      node.onStanding(() => {
        this.registration.review();
        if (network.standing === 'left') this.instances.refreshAll();
      }),
      node.report(() => reportsOf(this)),
    ];
    const follow = async (): Promise<void> => {
      for await (const change of changes) {
        if (change.kind === 'resync') this.instances.refreshAll();
        else this.instances.refresh(change.key);
        // Another member may have overwritten or deleted this member's entry.
        if (change.kind === 'resync' || change.key === node.name) this.registration.review();
      }
    };
    // The watch ends when the node closes, and rejects if a simulated process crashes.
    const end = (): void => this.#end();
    follow().then(end, end);
  }

  addUser(): void {
    this.#users += 1;
  }

  /** Closes the service after its last user. */
  removeUser(): void {
    if ((this.#users -= 1) === 0) this.#end();
  }

  #end(): void {
    for (const cleanUp of this.#cleanUps.splice(0)) cleanUp();
    this.registration.close();
    this.instances.close();
    for (const observer of [...this.observers]) observer.ended();
  }

  /** Changes come in bursts, and a listener must not run inside the call that caused one. */
  #notifySoon(): void {
    if (this.#isNotifying || this.observers.size === 0) return;
    this.#isNotifying = true;
    const notify = (): void => {
      this.#isNotifying = false;
      for (const observer of [...this.observers]) {
        if (this.node.isOpen && this.observers.has(observer)) observer.changed();
      }
    };
    void Promise.resolve().then(notify);
  }
}
