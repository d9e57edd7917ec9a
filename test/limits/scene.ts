import assert from 'node:assert/strict';

import type { Network, NetworkDBOptions, Table } from '../../src/index.ts';
import { utf8 } from '../../src/index.ts';
import type { MemoryFiles, SimNode, World } from '../../src/simulator/index.ts';

/** How to reach a limit and leave it again. */
export interface Walk {
  /** Tells the walks of one row apart. */
  readonly of?: string;
  /** For every member, to bring the limit within reach. */
  readonly config?: NetworkDBOptions;
  /** The limit is fixed, and takes many seconds to reach. Only a full run has this walk. */
  readonly isDear?: true;
  /** Must match a line of {@link Scene.told} once the limit is reached. */
  readonly told: RegExp;
  /** Reaches the limit. @returns what removes the cause, if that does not end by itself */
  readonly reach: (scene: Scene) => Promise<Cure | undefined> | Promise<void> | Cure | undefined;
}

/** Removes the cause. */
export type Cure = () => unknown;

/** Walks, by the first cell of their row on one of the two pages of limits. */
export type Walks = Readonly<Record<string, readonly Walk[]>>;

export const MIB = 1_048_576;

export function keys(count: number): string[] {
  return Array.from({ length: count }, (_, at) => `k${at}`);
}

/** A member of the network `n`, with a table of each lifetime. */
export interface Member {
  readonly node: SimNode;
  readonly network: Network;
  readonly owned: Table<string>;
  readonly lasting: Table<string>;
}

const WITHIN_MS = 600_000;

/** Three members that agree, and all that they have told their programs and operators. */
export class Scene {
  readonly world: World;
  readonly #members: Member[] = [];
  readonly #told: string[] = [];

  private constructor(world: World) {
    this.world = world;
  }

  static async start(world: World): Promise<Scene> {
    const scene = new Scene(world);
    for (let count = 0; count < 3; count += 1) await scene.add();
    scene.a.lasting.set('probe', 'old');
    await scene.agreement();
    scene.#told.length = 0;
    return scene;
  }

  get a(): Member {
    return this.#members[0] as Member;
  }

  get b(): Member {
    return this.#members[1] as Member;
  }

  get c(): Member {
    return this.#members[2] as Member;
  }

  /** Warnings, lost messages and errors, and then the counters that are above zero. */
  get told(): string[] {
    const counters = this.world.nodes.flatMap(({ db }) => {
      const { membership, tables } = db.stats();
      return Object.entries({ ...membership.counters, ...tables.counters });
    });
    const counted = new Set(counters.flatMap(([name, count]) => (count > 0 ? name : [])));
    return [...this.#told, ...counted];
  }

  /** Starts a further member. */
  async add(config: NetworkDBOptions = {}, files?: MemoryFiles): Promise<Member> {
    const node = await this.world.spawn({ config, join: false, ...(files && { files }) });
    node.db.on('warning', ({ code, message }) => this.tell(`${code} ${message}`));
    node.db.on('messagesLost', ({ reason }) => this.tell(`messagesLost ${reason}`));
    if (this.#members.length > 0) await this.attempt(() => node.db.join([this.a.node.host]));
    // A member that the others ignore stays joining.
    node.db.joinNetwork('n').catch(() => undefined);
    const network = node.db.network('n') as Network;
    await network.firstSync;
    const owned = network.table('owned', utf8());
    const lasting = network.table('lasting', utf8(), { lifetime: 'network' });
    this.#members.push({ node, network, owned, lasting });
    return this.#members.at(-1) as Member;
  }

  /** Stops a further member. */
  async remove(member: Member, end: 'crash' | 'stop' = 'stop'): Promise<void> {
    this.#members.splice(this.#members.indexOf(member), 1);
    if (end === 'crash') member.node.crash();
    else await member.node.db.stop();
  }

  /** Notes what a program has been told. */
  tell(line: string): void {
    this.#told.push(line);
  }

  /** Makes a call, and notes the code of its error. */
  async attempt(call: () => unknown): Promise<void> {
    try {
      await call();
    } catch (error) {
      const { code, message } = error as { code?: string; message: string };
      if (code === undefined) throw error;
      this.tell(`${code} ${message}`);
    }
  }

  /** What must work at every limit: a change and a delete of an entry reach the first three members. */
  async assertWorking(): Promise<void> {
    const { a, b, c, world } = this;
    const allRead = (value: string | undefined): Promise<void> =>
      world.until(() => [a, b, c].every(({ lasting }) => lasting.get('probe') === value), {
        withinMs: WITHIN_MS,
      });
    b.lasting.set('probe', 'new');
    await allRead('new');
    c.lasting.delete('probe');
    await allRead(undefined);
  }

  /** Waits until all members list the same members, networks and entries. */
  async agreement(): Promise<void> {
    const views = (): string[] => this.#members.map(viewOf);
    for (const endsAt = this.world.now + WITHIN_MS; this.world.now < endsAt;) {
      if (new Set(views()).size === 1) return;
      await this.world.sleep(1_000);
    }
    assert.fail(`the members still differ:\n${views().join('\n').slice(0, 4_000)}`);
  }

  /** Checks that every member can add an entry and send a message, and that all others get both. */
  async assertRecovered(): Promise<void> {
    await this.agreement();
    let heard = 0;
    const channels = this.#members.map(({ network }) => network.channel('probe', utf8()));
    const subscriptions = channels.map((channel) => channel.subscribe(() => void (heard += 1)));
    await Promise.all(subscriptions.map(({ ready }) => ready));
    for (const { node, network, owned } of this.#members) {
      owned.set(node.name, 'back');
      await network.flush();
    }
    for (const channel of channels) await channel.publish('back');
    await this.world.until(() => heard >= channels.length * (channels.length - 1));
    for (const subscription of subscriptions) subscription.close();
    await this.agreement();
  }
}

function viewOf({ node: { db } }: Member): string {
  const networks = db.networks().map((name) => db.network(name) as Network);
  return JSON.stringify([
    db
      .members()
      .map(({ name }) => name)
      .sort(),
    networks.map((network) => {
      const tables = [
        network.table('owned', utf8()),
        network.table('lasting', utf8(), { lifetime: 'network' }),
      ];
      const entries = tables.map((table) =>
        [...table.entries()].map(({ key, value }) => `${key}=${value.slice(0, 8)}`),
      );
      return [network.name, network.peers(), [...network.tables()], entries];
    }),
  ]);
}
