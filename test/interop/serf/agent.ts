import type { Child } from '../../../testkit/child.ts';
import { freePort } from '../../../testkit/ports.ts';
import { LATE } from '../live/judge.ts';
import { run, startProgram } from '../../../testkit/system/programs.ts';
import type { ScenarioContext } from '../system/scenario.ts';

/*
 * A Serf agent on loopback. It logs anything it cannot decode or verify, so its log must have no
 * warnings or errors.
 */

const START_LIMIT_MS = 15_000;

/** A member as `serf members` lists it. */
export interface SerfMember {
  readonly name: string;
  readonly addr: string;
  readonly status: 'alive' | 'leaving' | 'left' | 'failed';
  readonly tags: Readonly<Record<string, string>>;
  readonly protocol: Readonly<Record<'min' | 'max' | 'version', number>>;
}

export interface AgentOptions {
  readonly name: string;
  readonly tags?: Readonly<Record<string, string>>;
  readonly key?: Uint8Array | null;
}

/** A running agent. */
export class SerfAgent {
  readonly name: string;
  readonly address: string;
  readonly program: Child;
  readonly #serf: string;
  readonly #rpc: string;

  private constructor(o: {
    readonly serf: string;
    readonly name: string;
    readonly address: string;
    readonly rpc: string;
    readonly program: Child;
  }) {
    this.#serf = o.serf;
    this.name = o.name;
    this.address = o.address;
    this.program = o.program;
    this.#rpc = o.rpc;
  }

  /** Starts an agent on free loopback ports. It stops when the scenario ends. */
  static async start(context: ScenarioContext, options: AgentOptions): Promise<SerfAgent> {
    const address = `127.0.0.1:${await freePort()}`;
    const rpc = `127.0.0.1:${await freePort()}`;
    const flags = ['-log-level=debug', `-node=${options.name}`];
    if (options.key) flags.push(`-encrypt=${Buffer.from(options.key).toString('base64')}`);
    for (const [tag, value] of Object.entries(options.tags ?? {})) {
      flags.push('-tag', `${tag}=${value}`);
    }
    const serf = context.program || 'serf';
    const command = [serf, 'agent', `-bind=${address}`, `-rpc-addr=${rpc}`, ...flags];
    const program = startProgram(command, { endsWithUs: true });
    context.defer(async () => program.stop('SIGKILL'));
    await program.prints(/Serf agent running/, START_LIMIT_MS);
    return new SerfAgent({ serf, name: options.name, address, rpc, program });
  }

  /** Runs a Serf command against this agent. */
  async command(name: string, ...args: string[]): Promise<string> {
    return run([this.#serf, name, `-rpc-addr=${this.#rpc}`, ...args]);
  }

  /** The cluster as the agent sees it. */
  async members(): Promise<SerfMember[]> {
    const text = await this.command('members', '-format=json');
    return (JSON.parse(text) as { members: SerfMember[] }).members;
  }

  /** The status of a member; null when the agent does not list it. */
  async statusOf(name: string): Promise<SerfMember['status'] | null> {
    return (await this.members()).find((member) => member.name === name)?.status ?? null;
  }

  /** Returns the error and warning lines of the log. As with Go members, a late probe is none. */
  complaints(): string[] {
    return this.program.output
      .split('\n')
      .filter((line) => /\[(ERR|WARN)\]/.test(line) && !LATE.some((late) => late.test(line)));
  }
}
