import { keyFingerprint } from '../../../src/codec/index.ts';
import type { GossipError, RingKeys } from '../../../src/index.ts';
import { nth, outcomeOf } from '../service/caller.ts';
import { Disk, KEY_FILE, textOf } from './disk.ts';
import type { Fleet, Start, Instance } from './fleet.ts';
import { connect } from './process-steps.ts';
import type { Step } from './script.ts';

/* What operators do with the cluster's keys, and who tries to join afterwards. Plans and histories call such an attempt a knock. */

/** A process that has a valid key is a member after this time. */
const JOIN_ATTEMPT_MS = 10_000;
/** Members have read their key files and switched after this time. */
const FOLLOW_MS = 20_000;
/** A revocation times out after a minute while a silent member is listed. Five outlast the longest suspicion. */
const REVOCATION_TRIES = 5;
const RETRY_MS = 5_000;
const SKEWS_MS = [0, -180_000, 180_000];

/** Performs the next step of a rotation by hand: add, use or remove. */
export function rotateByHand(fleet: Fleet, step: Step): void {
  const { keys, instances, settings } = fleet;
  const [first, second] = keys;
  if (first === undefined) return;
  const keyrings = instances.map(({ node }) => node.db.keyring);
  if (fleet.forger !== null) keyrings.push(fleet.forger.keyring);
  if (second === undefined) {
    const next = distribute(fleet);
    fleet.keys = [first, next];
    for (const keyring of keyrings) keyring.add(next);
    fleet.count('keys added');
  } else if (step.key % 3 === 0 && !settings.isPrompt) {
    for (const keyring of keyrings) keyring.use(first);
    for (const keyring of keyrings) removeWithMajority(fleet, keyring, second);
    fleet.keys = [first];
    fleet.count('keys removed');
  } else {
    // Only some at first, as when an operator goes from host to host.
    const some = keyrings.filter((_, i) => ((step.other >> (i % 12)) & 1) === 0);
    for (const keyring of some) keyring.use(second);
    fleet.keys = [second, first];
    fleet.count('keys used');
  }
}

/** A member that sees no majority refuses to revoke, so the operator tries again until it does, or has stopped. */
function removeWithMajority(
  fleet: Fleet,
  keyring: Pick<RingKeys, 'remove'>,
  key: Uint8Array,
): void {
  const attempt = (isRetry: boolean): void => {
    try {
      keyring.remove(key);
    } catch (error) {
      const { code } = error as GossipError;
      if (code === 'ERR_ROTATION_BLOCKED') {
        fleet.count('removals that waited for a majority');
        fleet.world.network.clock.schedule(RETRY_MS, () => attempt(true));
      } else if (!isRetry || code !== 'ERR_CLOSED') throw error;
    }
  };
  attempt(false);
}

/** A member starts a rotation, and the run goes on. */
export function rekey(fleet: Fleet, { node }: Instance): void {
  fleet.world.note(`${node.name} rotates the key`);
  void outcomeOf(node.db.rotateKey({ revoke: false })).then((error) => {
    fleet.count(error === null ? 'rotations' : 'rotations that failed');
  });
}

/** A member revokes all keys. The operator then restarts those that missed it with the new key, as the manual says. */
export async function revoke(fleet: Fleet, { node }: Instance, step: Step): Promise<void> {
  const { world, settings } = fleet;
  if (settings.isPrompt && !fleet.isSettled) return;
  const key = fleet.nextKey();
  world.note(`${node.name} revokes all keys`);
  const error = await outcomeOf(node.db.rotateKey({ key, revoke: true }));
  fleet.failedRevocation = error === null ? null : step;
  if (error !== null) return;
  fleet.count('revocations');
  replaceKeys(fleet, key);
  const hasKey = ({ node: { db } }: Instance): boolean =>
    db.keyring.list().some(({ fingerprint }) => fingerprint === keyFingerprint(key));
  const missed = fleet.instances.filter((instance) => !hasKey(instance));
  const formers = missed.map((instance) => fleet.crash(instance));
  for (const former of formers) {
    fleet.count('restarts after a revocation');
    connect(fleet, await fleet.start(former), step);
  }
}

/**
 * Members may have finished a revocation whose call has failed, and then refuse the old key. So the operator repeats it
 * when the faults have ended, on a member of the largest group.
 */
export async function repeatRevocation(fleet: Fleet): Promise<void> {
  const sizeOf = ({ node }: Instance): number => node.db.members().length;
  for (let tries = 0; fleet.failedRevocation !== null; tries += 1) {
    const [caller] = [...fleet.instances].sort((a, b) => sizeOf(b) - sizeOf(a));
    if (caller === undefined) return;
    if (tries === REVOCATION_TRIES) throw new Error('a revocation keeps failing without faults');
    // The caller may not have heard yet that the failed one is aborted.
    if (tries > 0) await Promise.all([fleet.world.sleep(RETRY_MS), regainMajority(fleet)]);
    await revoke(fleet, caller, fleet.failedRevocation);
  }
}

/** A revocation needs a majority. The closed ports of a machine that is on again show that no member runs there. */
async function regainMajority(fleet: Fleet): Promise<void> {
  if (fleet.hasMajority) return;
  fleet.switchOn(() => true);
  await fleet.world.sleep(FOLLOW_MS);
}

/** A process tries to join with a valid or a revoked key, a wrong date, or an outdated key file. */
export async function attemptJoin(fleet: Fleet, { key, other }: Step): Promise<void> {
  const old = nth(fleet.revoked, other);
  if (!isCurrent(fleet)) return;
  const dateOffsetMs = nth(SKEWS_MS, other >> 4) as number;
  const how = `with a date that is off by ${dateOffsetMs} ms`;
  if (old === undefined || key % 4 === 0) return visit(fleet, { dateOffsetMs }, how);
  if (key % 4 !== 1 || !fleet.settings.hasKeyFile) {
    return visit(fleet, { keys: [old] }, 'with a revoked key');
  }
  const disk = new Disk('outdated');
  const name = keyFingerprint(old);
  disk.set(KEY_FILE, `networkdb-keys 2\n${textOf(old)}#: configured ${name}\n`);
  disk.keys.add(name);
  return visit(
    fleet,
    { disk },
    'with the valid key in its options and a revoked one in the file that it saved',
  );
}

/** A process with old keys starts alone, rotates more often than the cluster has, and then finds the cluster. */
export async function stray(fleet: Fleet): Promise<void> {
  const [first, second] = fleet.instances;
  if (!isCurrent(fleet) || first === undefined || second === undefined) return;
  const primaryOf = (): string => first.node.db.keyring.list()[0]?.fingerprint ?? '';
  // A process with the current key may rotate for everybody.
  if (fleet.keys.map(keyFingerprint).includes(primaryOf()))
    await first.node.db.rotateKey({ revoke: false });
  const primary = primaryOf();
  const instance = await fleet.start({ keys: [...fleet.keys, ...fleet.revoked.slice(-1)] });
  for (let i = 0; i < 5; i += 1) await outcomeOf(instance.node.db.rotateKey({ revoke: false }));
  fleet.count('strays that rotated');
  await joinAndRecord(fleet, instance, 'after rotating alone');
  await fleet.world.sleep(JOIN_ATTEMPT_MS);
  fleet.record({ kind: 'keyExpected', key: primary, why: 'larger side' });
  fleet.read();
  await fleet.stop(instance, true);
}

/** The operator replaces a leaked key in every key file or by hand, while a process with that key tries to stay. */
export async function leak(fleet: Fleet, step: Step): Promise<void> {
  const { world, settings, keys } = fleet;
  if (!isCurrent(fleet)) return;
  const members = [...fleet.instances];
  await regainMajority(fleet);
  const key = distribute(fleet);
  const isByFile = settings.hasKeyFile && step.key % 3 !== 0;
  fleet.count(isByFile ? 'keys replaced by file' : 'keys replaced by hand');
  const install = ({ node, disk }: Instance): void => {
    if (!isByFile) return node.db.keyring.add(key);
    disk.hasReadOnlyKeys ||= step.other % 2 === 0;
    disk.set(KEY_FILE, textOf(key));
  };
  // The process with the leaked key comes while some members still lack the new one.
  for (const member of members.slice(isByFile ? 1 : 0)) install(member);
  await world.sleep(3_000);
  const holder = await fleet.start({ keys });
  await outcomeOf(holder.node.db.join(members.map(({ node }) => node.host)));
  await world.sleep(3_000);
  holder.service.read();
  await fleet.stop(holder, true);
  if (isByFile) for (const member of members.slice(0, 1)) install(member);
  else replaceByHand(members, key);
  await world.sleep(FOLLOW_MS);
  replaceKeys(fleet, key);
  if (isByFile) fleet.record({ kind: 'keyExpected', key: keyFingerprint(key), why: 'file' });
  fleet.read();
}

/** Steps 2 and 3 of a change by hand. The key is added again, because a rotation that has ended meanwhile removes it. */
function replaceByHand(members: readonly Instance[], key: Uint8Array): void {
  for (const { node } of members) node.db.keyring.add(key);
  for (const { node } of members) node.db.keyring.use(key);
  for (const { node } of members) node.db.keyring.replaceKeys([key], key);
}

/** Notes which keys admit a process from now on. */
export function recordKeys(fleet: Fleet): void {
  const [valid, revoked] = [fleet.keys.map(keyFingerprint), fleet.revoked.map(keyFingerprint)];
  fleet.record({ kind: 'keysChanged', valid, revoked });
}

/** Makes a key that the operator gives to every running member, and never to `rotateKey()`. */
export function distribute(fleet: Fleet): Uint8Array {
  const key = fleet.nextKey();
  fleet.record({ kind: 'operatorKey', key: keyFingerprint(key) });
  for (const instance of fleet.instances) fleet.give(instance, [key]);
  return key;
}

export function replaceKeys(fleet: Fleet, key: Uint8Array): void {
  fleet.revoked = [...fleet.revoked, ...fleet.keys];
  fleet.keys = [key];
  recordKeys(fleet);
}

async function visit(fleet: Fleet, start: Start, how: string): Promise<void> {
  const instance = await fleet.start(start);
  await joinAndRecord(fleet, instance, how);
  instance.service.read();
  await fleet.stop(instance, true);
}

async function joinAndRecord(fleet: Fleet, instance: Instance, how: string): Promise<void> {
  const seeds = fleet.instances.slice(0, 1).map(({ node }) => node.host);
  const error = await outcomeOf(instance.node.db.join(seeds, { timeoutMs: JOIN_ATTEMPT_MS }));
  fleet.count(error === null ? 'knocks admitted' : 'knocks refused');
  fleet.record({ kind: 'knocked', isAdmitted: error === null, how }, instance);
}

/** Whether all processes of the run are held to today's rules for keys. */
export function isCurrent({ settings }: Fleet): boolean {
  return settings.variant.releases !== 'mixed';
}
