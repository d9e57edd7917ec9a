import assert from 'node:assert/strict';

import type { Network, NetworkDBOptions, Table } from '../../src/index.ts';
import { NetworkDB, utf8 } from '../../src/index.ts';
import type { SimProcess, World } from '../../src/simulator/index.ts';
import { simulate } from '../../src/simulator/index.ts';
import { slowAfterFirst } from './slow.ts';

/*
 * For the files named `advice.test.ts`. Each of their tests causes an error or a warning, reads its advice, follows it,
 * and checks what the text has promised.
 */

/** Returns a function that declares a test in an empty world. A quick run has only the first of a file. */
export function scenes(): (name: string, play: (world: World) => Promise<void>) => void {
  const declare = slowAfterFirst();
  return (name, play) =>
    declare(name, async () => {
      await simulate({}, play);
    });
}

/** A member of the network `shop`. */
export interface Member {
  readonly process: SimProcess;
  readonly db: NetworkDB;
  readonly network: Network;
  readonly settings: Table<string>;
  /** Each has the code, a colon and the message. They are heard from the member's first moment. */
  readonly warnings: string[];
}

export interface Where extends Pick<Partial<SimProcess>, 'files' | 'host'> {
  /** The member that it joins. A join that fails is no error. */
  readonly seed?: Member;
  readonly dateOffsetMs?: number;
  /** Replaces ports of the process. */
  readonly ports?: (process: SimProcess) => NetworkDBOptions['runtime'];
}

let started = 0;

/** Starts a member, and resolves after its first sync. */
export async function start(
  world: World,
  options: NetworkDBOptions = {},
  { seed, ports, ...place }: Where = {},
): Promise<Member> {
  const process = world.start(`process ${(started += 1)}`, () => undefined, place);
  const warnings: string[] = [];
  const ignore = (): void => undefined;
  const warn = (fields: object, text: string): void => {
    if ('code' in fields) warnings.push(`${String(fields.code)}: ${text}`);
  };
  const logger = { debug: ignore, info: ignore, warn, error: ignore };
  const db = await NetworkDB.create({
    bindAddress: process.host,
    ...options,
    runtime: { ...process.runtime, logger, ...ports?.(process) },
  });
  if (seed !== undefined) await db.join([seed.process.host]).catch(ignore);
  const network = await db.joinNetwork('shop', { waitForSync: false });
  await network.firstSync;
  const settings = network.table('settings', utf8(), { lifetime: 'network' });
  return { process, db, network, settings, warnings };
}

/** Starts two members that know each other. */
export async function startPair(
  world: World,
  options: NetworkDBOptions = {},
): Promise<[Member, Member]> {
  const seed = await start(world, options);
  return [seed, await start(world, options, { seed })];
}

/** Stops a member, and starts one with other options on its host and disk. */
export async function restart(
  world: World,
  { db, process }: Member,
  options: NetworkDBOptions = {},
  where: Where = {},
): Promise<Member> {
  await db.stop();
  if (process.isRunning) process.crash();
  return start(world, options, { host: process.host, files: process.files, ...where });
}

type Listener = Pick<Member, 'warnings'>;

/** Waits for a warning with these words. @returns what their groups have matched, such as the value to set */
export async function warned(
  world: World,
  { warnings }: { readonly warnings: readonly string[] },
  words: RegExp,
  withinMs = 120_000,
): Promise<string[]> {
  const find = (): string | undefined => warnings.find((it) => words.test(it));
  await world
    .until(() => find() !== undefined, { withinMs })
    .catch(() => assert.fail(`no warning like ${words} among:\n${warnings.join('\n')}`));
  return words.exec(find()!)!.slice(1);
}

/** Checks that a warning does not come back. */
export async function staysQuiet(
  world: World,
  { warnings }: Listener,
  words: RegExp,
): Promise<void> {
  await world.sleep(10_000);
  warnings.length = 0;
  await neverWarns(world, { warnings }, words);
}

/** Checks that a member has not raised a warning, and does not in two periods of its repetition. */
export async function neverWarns(
  world: World,
  { warnings }: Listener,
  words: RegExp,
): Promise<void> {
  await world.sleep(130_000);
  assert.deepEqual(
    warnings.filter((it) => words.test(it)),
    [],
  );
}

/** Checks that each member's writes reach the other. */
export async function assertShared(world: World, a: Member, b: Member): Promise<void> {
  const value = `${world.now}`;
  a.settings.set('there', value);
  b.settings.set('back', value);
  await world.until(() => b.settings.get('there') === value && a.settings.get('back') === value, {
    withinMs: 120_000,
  });
}
