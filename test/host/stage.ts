import assert from 'node:assert/strict';
import { inspect } from 'node:util';

import type { AgentOptions } from '../../src/add-ons/agent/agent.ts';
import { startAgent } from '../../src/add-ons/agent/agent.ts';
import type { Agent, AgentSocket, AgentSocketClass } from '../../src/add-ons/agent/index.ts';
import { ambientPorts } from '../../src/add-ons/agent/ports.ts';
import type { Network, NetworkDBOptions, RuntimeOptions } from '../../src/index.ts';
import { NetworkDB } from '../../src/index.ts';
import type { MemberlistDelegates, MemberlistOptions } from '../../src/cluster/public.ts';
import { Memberlist } from '../../src/cluster/public.ts';
import type { World } from '../../src/simulator/index.ts';
import { simulate } from '../../src/simulator/index.ts';

export const KEY = 'ab'.repeat(32);

const unused = (): never => assert.fail('no request was expected');
export const NO_API = {
  readNamespacedLease: unused,
  createNamespacedLease: unused,
  replaceNamespacedLease: unused,
};

// `joinCluster()` reads these, and must not find the cluster of whoever runs the tests.
for (const name of Object.keys(process.env)) {
  if (/^(CLUSTER_KEYS?|NETWORKDB_(KEY|KEY_FILE|SEEDS|LABEL|TABLES_FILE))$/.test(name)) {
    Reflect.deleteProperty(process.env, name);
  }
}

/** A socket that an agent dials, and that the test answers. */
export class AgentLine implements AgentSocket {
  onopen: AgentSocket['onopen'] = null;
  onmessage: AgentSocket['onmessage'] = null;
  onclose: AgentSocket['onclose'] = null;
  onerror: AgentSocket['onerror'] = null;
  readonly sent: string[] = [];

  send(text: string): void {
    this.sent.push(text);
  }

  close(): void {
    this.onclose?.({ code: 1006, reason: '' });
  }

  open(): void {
    this.onopen?.(undefined as never);
  }

  welcome(): void {
    this.onmessage?.({ data: '{"next":600000}' });
  }
}

/** Two simulated nodes on one network. Unlike in spawned ones, a listener that throws does not end the simulation. */
export class Stage {
  readonly world: World;
  /** The warnings of all nodes as `CODE text`, their logged problems, and what agents print. */
  readonly told: string[] = [];
  /** The fields of those warnings and problems. */
  readonly logged: Readonly<Record<string, unknown>>[] = [];
  db!: NetworkDB;
  peer!: NetworkDB;
  /** The network of `db`. */
  here!: Network;
  /** The network of `peer`. */
  there!: Network;
  #count = 0;

  private constructor(world: World) {
    this.world = world;
  }

  static async run(scenario: (stage: Stage) => unknown): Promise<void> {
    await simulate({ nodes: 0 }, async (world) => {
      const stage = new Stage(world);
      [stage.db, stage.peer] = [await stage.node(), await stage.node()];
      await stage.peer.join([addressOf(stage.db)]);
      stage.here = await stage.db.joinNetwork('app');
      stage.there = await stage.peer.joinNetwork('app');
      await world.sleep(500);
      await scenario(stage);
    });
  }

  /** The options of a node in a new process. */
  options(): {
    nodeName: string;
    bindAddress: string;
    allowUnencrypted: true;
    runtime: RuntimeOptions;
  } {
    const { name, host, runtime } = this.world.start(`p${(this.#count += 1)}`, () => undefined);
    const { clock, random, entropy, transport, resolver, files } = runtime;
    const note = (fields: Readonly<Record<string, unknown>>, text: string): void => {
      this.told.push(`${String(fields['code'])} ${text}`);
      this.logged.push(fields);
    };
    const logger = { debug() {}, info() {}, warn: note, error: note };
    const ports = { clock, random, entropy, transport, resolver, files, logger };
    return { nodeName: name, bindAddress: host, allowUnencrypted: true, runtime: ports };
  }

  node(options: NetworkDBOptions = {}): Promise<NetworkDB> {
    return NetworkDB.create({ ...this.options(), ...options });
  }

  member(
    delegates: MemberlistDelegates = {},
    options: MemberlistOptions = {},
  ): Promise<Memberlist> {
    return Memberlist.create({ ...this.options(), ...options }, delegates);
  }

  /** Starts a member, and joins it to another. */
  async peerOf(of: Memberlist, delegates: MemberlistDelegates = {}): Promise<Memberlist> {
    const member = await this.member(delegates);
    await member.join([addressOf(of)]);
    return member;
  }

  /** Starts an agent on virtual time. `line` is its first socket. */
  agent(options: Partial<AgentOptions> = {}): { agent: Agent; line: AgentLine } {
    const { clock } = this.db.node;
    const line = new AgentLine();
    const lines = [line];
    const agent = startAgent(
      { gateways: ['wss://gw.test/'], ...options },
      {
        ...ambientPorts(AgentLine as AgentSocketClass),
        open: () => lines.pop() ?? new AgentLine(),
        after: (ms, run) => {
          const timer = clock.schedule(ms, run);
          return () => timer.cancel();
        },
        print: (problem) => this.told.push(`printed ${inspect(problem)}`),
      },
    );
    return { agent, line };
  }
}

export function addressOf({ localMember }: NetworkDB | Memberlist): string {
  return `${localMember.host}:${localMember.port}`;
}
