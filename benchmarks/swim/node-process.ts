import { Child } from '../../testkit/child.ts';
import type { Cost, Kind, MemberNode, Order, Told, View } from './node.ts';

/** A member in its own child process. */
export class NodeProcess implements MemberNode {
  readonly #child: Child<Order, Told>;
  #name = '';
  #view: View = { members: {}, faulty: [] };
  readonly #seen = new Set<string>();

  private constructor(child: Child<Order, Told>) {
    this.#child = child;
  }

  /** @param folder - where swim is installed; ignored for ours */
  static async start(kind: Kind, folder: string): Promise<NodeProcess> {
    // swim uses the deprecated Buffer constructor.
    const child = Child.node<Order, Told>(
      new URL('./member.js', import.meta.url),
      [kind, folder],
      ['--no-deprecation'],
    );
    const node = new NodeProcess(child);
    child.onMessage((told) => node.#hear(told));
    await child.next((told) => 'name' in told);
    return node;
  }

  get name(): string {
    return this.#name;
  }

  get view(): View {
    return this.#view;
  }

  hasSeen(name: string, metadata: string): boolean {
    return this.#seen.has(seenAs(name, metadata));
  }

  join(seed: string | null): void {
    this.#child.send({ do: 'join', seed });
  }

  setMetadata(text: string): void {
    this.#child.send({ do: 'metadata', text });
  }

  stall(durationMs: number): void {
    this.#child.send({ do: 'stall', durationMs });
  }

  async cost(): Promise<Cost> {
    const told = await this.#child.ask({ do: 'cost' }, (answer) => 'cost' in answer);
    return (told as { cost: Cost }).cost;
  }

  kill(): void {
    this.#child.kill('SIGKILL');
  }

  #hear(told: Told): void {
    if ('name' in told) this.#name = told.name;
    else if ('view' in told) {
      this.#view = told.view;
      for (const [name, text] of Object.entries(told.view.members)) {
        this.#seen.add(seenAs(name, text));
      }
    }
  }
}

const seenAs = (name: string, metadata: string): string => `${name} ${metadata}`;
