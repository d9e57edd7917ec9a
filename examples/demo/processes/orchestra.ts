import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import type { Child, Exit } from '../../../testkit/child.ts';
import { ExpectationFailed } from '../expectations.ts';
import { RequestLoad } from '../request-load.ts';
import { startCommand } from './command.ts';
import { MemberProcess } from './member-process.ts';
import type { CallName, Calls, Dump, MemberEvent, Snapshot } from './messages.ts';

/**
 * Manages the member processes. It kills only processes that it started, and leaves none running when the demo ends.
 */

/** A membership event that one member observed about another. */
export interface Sighting {
  /** Arrival time in the main process, from `performance.now()`. */
  readonly at: number;
  readonly observer: string;
  readonly event: MemberEvent;
  readonly subject: string;
}

/** All member processes, their client and the commands that run beside them. */
export class Orchestra {
  /** Observed events, in order of arrival. */
  readonly sightings: Sighting[] = [];
  /** Rejects when a process exits unexpectedly or the demo is aborted. */
  readonly broken: Promise<never>;
  /** Sends the requests, from the main process. */
  readonly client: RequestLoad = new RequestLoad();
  readonly #commands: Child[] = [];
  readonly #members = new Map<string, MemberProcess>();
  readonly #retired = new Set<MemberProcess>();
  readonly #folder = mkdtempSync(join(tmpdir(), 'networkdb-demo-'));
  #reject: (reason: ExpectationFailed) => void = () => {};

  constructor() {
    this.broken = new Promise<never>((_resolve, reject) => {
      this.#reject = reject;
    });
    this.broken.catch(() => {});
  }

  /** Aborts the demo. */
  break(reason: ExpectationFailed): void {
    this.#reject(reason);
  }

  /** Starts a member's process, replacing any earlier one with that name. */
  launch(name: string): MemberProcess {
    const earlier = this.#members.get(name);
    if (earlier !== undefined) this.#retired.add(earlier);
    const member = new MemberProcess(name, {
      event: (event, subject) => {
        this.sightings.push({ at: performance.now(), observer: name, event, subject });
      },
      exit: (exit) => {
        this.#onExit(member, exit);
      },
    });
    this.#members.set(name, member);
    return member;
  }

  /** The tables file of a member. A later process with that name gets the same. */
  fileOf(name: string): string {
    return join(this.#folder, `${name}.tables`);
  }

  /** Starts `networkdb` with these words. */
  command(...given: Parameters<typeof startCommand>): Child {
    const command = startCommand(...given);
    this.#commands.push(command);
    return command;
  }

  /** The current process of a member. */
  member(name: string): MemberProcess {
    const member = this.#members.get(name);
    if (member === undefined) throw new Error(`there is no member ${name}`);
    return member;
  }

  /** Every member that was started, by name. */
  all(): readonly MemberProcess[] {
    return [...this.#members.values()];
  }

  /** The members that are currently running. */
  live(): readonly MemberProcess[] {
    return this.all().filter((member) => member.state === 'running');
  }

  /** Makes the same call to every live member at once. */
  async askAll<Name extends CallName>(call: Name, input: Calls[Name]['input']): Promise<void> {
    await Promise.all(this.live().map((member) => member.ask(call, input)));
  }

  /** Brings `latest` of every live member up to date. */
  async refresh(): Promise<void> {
    await Promise.all(
      this.live().map(async (member) => {
        const snapshot = await member.ask('snapshot', null).catch(() => null);
        if (snapshot !== null) member.latest = snapshot;
      }),
    );
  }

  /** Live members with unanswered calls. */
  silent(): readonly string[] {
    return this.live()
      .filter((member) => member.pendingCalls > 0)
      .map((member) => member.name);
  }

  /** The latest snapshot of each live member. */
  snapshots(): ReadonlyMap<string, Snapshot> {
    const said = new Map<string, Snapshot>();
    for (const { name, latest } of this.live()) if (latest !== null) said.set(name, latest);
    return said;
  }

  /** Fetches every entry from every live member. */
  async dumps(): Promise<ReadonlyMap<string, Dump>> {
    const live = this.live();
    const dumps = await Promise.all(live.map((member) => member.ask('dump', null)));
    return new Map(live.map((member, at) => [member.name, dumps[at] as Dump]));
  }

  /** The time at which each observer first saw an event. */
  firstSightings(event: MemberEvent, subject: string, since: number): ReadonlyMap<string, number> {
    const first = new Map<string, number>();
    for (const sighting of this.sightings) {
      if (sighting.event !== event || sighting.subject !== subject || sighting.at < since) continue;
      if (!first.has(sighting.observer)) first.set(sighting.observer, sighting.at);
    }
    return first;
  }

  /** Stops the client, kills all remaining processes, and removes their files. */
  killAll(): void {
    this.client.stop();
    for (const command of this.#commands) command.kill();
    for (const member of [...this.#retired, ...this.all()]) {
      if (member.isAlive) member.state = 'ended';
      member.kill();
    }
    rmSync(this.#folder, { recursive: true, force: true, maxRetries: 5 });
  }

  #onExit(member: MemberProcess, exit: Exit): void {
    const { state, name } = member;
    if (state === 'closing') member.state = 'ended';
    if (!['starting', 'running', 'frozen', 'leaving'].includes(state)) return;
    const how = exit.signal ?? `code ${exit.code}`;
    const said = member.errors === '' ? '' : `: ${member.errors}`;
    this.break(
      new ExpectationFailed(`${name} stays up`, `its process ended with ${how}${said}`, 0),
    );
  }
}
