import type { WireName } from '../../codec/index.ts';
import { WIRE_NAMES, wireKeyLengths } from '../../codec/index.ts';
import type { JoinTarget, ListedNode, MemberQueries, QueryClient } from '../../cluster/index.ts';
import type { Ports, RuntimeOptions } from '../../memberlist/index.ts';
import { resolveJoinTarget } from '../../cluster/index.ts';
import { resolvePorts, tooOldText } from '../../memberlist/index.ts';
import { kindOf } from '../../networkdb/index.ts';
import type { Address, Terminal } from '../../runtime/index.ts';
import { formatAddress, GossipError } from '../../runtime/index.ts';
import { canAnswer, Surveyor, throughSeed } from '../survey/index.ts';
import { Clients, firstOf } from './attempts.ts';
import { EXIT, Failure } from './failure.ts';
import type { Secrets } from './keys/secrets.ts';
import { readSecrets } from './keys/secrets.ts';
import type { Options } from './options.ts';
import type { SeedPorts } from './seeds.ts';
import { seedPortsOf, seedsOf } from './seeds.ts';

/** A reachable member and the settings needed to talk to it. */
export interface Session {
  readonly client: MemberQueries;
  readonly wire: WireName;
  readonly secrets: Secrets;
  readonly seed: Address;
  /** The members as the seed knows them, in all states. */
  readonly nodes: readonly ListedNode[];
}

/** A session, and the means to survey the cluster through all seeds. */
export interface Cluster extends Session {
  readonly surveyor: Surveyor;
  /** Goes on with other keys. */
  useKeys(keys: readonly Uint8Array[]): void;
  close(): Promise<void>;
}

type Contact = Session & { readonly client: QueryClient };

/** Secrets, and the wires that they fit. */
interface Try {
  readonly secrets: Secrets;
  readonly wires: readonly WireName[];
}

/** Where a command looks for a member, and with what. */
interface Whereabouts {
  readonly targets: readonly JoinTarget[];
  /** Whether to try this machine if no target answers. */
  readonly mayTryHere: boolean;
  readonly makeRuntime: MakeRuntime;
  readonly ports: Ports;
  readonly terminal: Terminal;
}

/** Creates separate runtime ports for each client. Omitted ports default to the real ones. */
export type MakeRuntime = () => RuntimeOptions;

/**
 * Finds a reachable member and detects its wire format.
 *
 * @throws Failure with the reason why each address failed
 */
export async function connect(
  options: Options,
  terminal: Terminal,
  makeRuntime: MakeRuntime = () => ({}),
): Promise<Cluster> {
  const ports = resolvePorts(makeRuntime());
  const candidates = await readSecrets(options, terminal, ports.files);
  const targets = options.seeds.length > 0 ? options.seeds : await seedsOf(terminal);
  const tries = candidates
    .map((secrets) => ({ secrets, wires: wiresFor(options, secrets) }))
    .filter(({ wires }) => wires.length > 0);
  if (tries.length === 0) {
    const wire = options.wire ?? WIRE_NAMES.join(' or ');
    throw new Failure(EXIT.usage, `the key has the wrong length for the ${wire} wire`);
  }
  // A first seed that is no address is a mistake. A later one is, only if no other answers.
  targets.slice(0, 1).forEach(seedPortsOf);
  const failures: string[] = [];
  const where = { targets, mayTryHere: options.seeds.length === 0, makeRuntime, ports, terminal };
  const found = await findContact(where, tries, failures);
  if (found !== null) {
    const { secrets, seed } = found.contact;
    if (secrets.keys.length === 0 && candidates.some(({ keys }) => keys.length > 0))
      terminal.tell(
        `note: no member takes your key, so ${formatAddress(seed)} is asked, which has none`,
      );
    return clusterOf(found.contact, found.seeds, where);
  }
  targets.forEach(seedPortsOf);
  throw new Failure(EXIT.noAnswer, [...new Set(failures)].slice(0, MAX_SHOWN_FAILURES).join('\n'));
}

/**
 * Tries the seeds, then their later ports, then this machine. Adds why each seed failed to `failures`.
 *
 * @returns the member that answered, and the seeds if it is one of them
 */
async function findContact(
  { targets, mayTryHere, makeRuntime, ports, terminal }: Whereabouts,
  tries: readonly Try[],
  failures: string[] = [],
): Promise<{ contact: Contact; seeds: readonly Address[] } | null> {
  const hosts = await resolveAll(targets, ports, failures);
  const seeds = addressesOf(hosts, 'ports');
  const search = (at: readonly Address[], how: readonly Try[], reasons: string[] = []) =>
    firstContact(at, how, { makeRuntime, ports, reasons });
  let contact = await search(seeds, tries, failures);
  const keyed = tries.filter(({ secrets }) => secrets.keys.length > 0);
  if (contact?.seed.host === '127.0.0.1' && contact.secrets.keys.length === 0 && keyed.length > 0) {
    // Several projects may share this machine. The one that takes the key is meant, whichever has the first port.
    const own = await search(addressesOf(hosts, 'laterPorts'), keyed);
    if (own !== null) {
      await contact.client.close();
      return { contact: own, seeds: [] };
    }
  }
  if (contact !== null) return { contact, seeds };
  // The worker on a host's first port may have ended.
  const later: string[] = [];
  contact = await search(addressesOf(hosts, 'laterPorts'), tries, later);
  failures.push(...later.filter((reason) => !reason.includes(NOBODY_LISTENS)));
  if (contact === null && mayTryHere) {
    // In a pod, DNS may still list only pods that are gone. The key shows that a member here is of the same cluster.
    const here = seedPortsOf('127.0.0.1');
    if (!hosts.some(({ host }) => host === here.host))
      contact = await search(
        [...addressesOf([here], 'ports'), ...addressesOf([here], 'laterPorts')],
        keyed,
      );
    if (contact !== null)
      terminal.tell(
        'note: no seed in NETWORKDB_SEEDS answers, so a member on this machine is asked',
      );
  }
  return contact && { contact, seeds: [] };
}

async function clusterOf(
  contact: Contact,
  seeds: readonly Address[],
  where: Whereabouts,
): Promise<Cluster> {
  const { client: direct, nodes, seed, wire } = contact;
  const old = nodes.find((node) => node.state === 'alive' && kindOf(node.metadata) === 'tooOld');
  if (old !== undefined) {
    await direct.close();
    throw new Failure(EXIT.problem, tooOldForCommand(old.name));
  }
  const inOrder = [seed, ...seeds.filter((other) => other !== seed)] as const;
  const forwarded = await throughSeed(direct, inOrder, nodes);
  if (forwarded !== null) {
    where.terminal.tell(
      `note: this machine reaches only ${formatAddress(seed)}, so that member asks the others`,
    );
  }
  const client = forwarded ?? direct;
  const surveyor = new Surveyor(client, () => inOrder, nodes);
  let { secrets } = contact;
  surveyor.findMember = async () => {
    const found = await findContact(where, [{ secrets, wires: [wire] }]);
    await found?.contact.client.close();
    return found?.contact.seed ?? null;
  };
  return {
    ...contact,
    client,
    surveyor,
    useKeys: (keys) => {
      direct.useKeys(keys);
      secrets = { ...secrets, keys };
    },
    close: () => direct.close(),
  };
}

/** Tries all addresses together. Adds why each one failed to `reasons`. */
async function firstContact(
  seeds: readonly Address[],
  tries: readonly Try[],
  { makeRuntime, ports, reasons }: { makeRuntime: MakeRuntime; ports: Ports; reasons: string[] },
): Promise<Contact | null> {
  const clients = new Clients(makeRuntime);
  const failed = seeds.map((): string[] => []);
  const attempts = seeds.map((seed, at) => async () => {
    for (const { secrets, wires } of tries) {
      const result = await tryWires(seed, wires, secrets, clients);
      if (typeof result !== 'string') return result;
      // A try without a key, after one with a key, would advise to give a key.
      if (secrets.keys.length > 0 || failed[at]?.length === 0) failed[at]?.push(result);
    }
    return null;
  });
  let contact: Contact | null = null;
  try {
    contact = await firstOf(attempts, ports.clock);
  } finally {
    await clients.closeAllBut(contact?.client);
  }
  reasons.push(...failed.flat());
  return contact;
}

async function tryWires(
  seed: Address,
  wires: readonly WireName[],
  secrets: Secrets,
  clients: Clients,
): Promise<Contact | string> {
  const errors: GossipError[] = [];
  const wasRefused = (): boolean =>
    errors.some(({ code }) => code !== 'ERR_DIAL_FAILED' && code !== 'ERR_TIMEOUT');
  for (const wire of wires) {
    const client = await clients.open({
      wire,
      label: secrets.label,
      ...(secrets.keys.length === 0 ? {} : { encryption: { keys: secrets.keys } }),
      limits: { streamTimeoutMs: TIMEOUT_MS },
    });
    if (client === null) break;
    try {
      const nodes = await client.members(seed);
      // A Go member would only log the refusal notice as junk.
      if (wasRefused() && nodes.some(canAnswer)) await client.explainRefusals(seed);
      return { client, wire, secrets, seed, nodes };
    } catch (error) {
      if (!(error instanceof GossipError)) throw error;
      errors.push(error);
      if (wire === wires.at(-1) && wasRefused()) await client.explainRefusals(seed);
      await clients.close(client);
      // Another wire format would not help if nothing is listening, the member is too old, or it got as far as the key.
      if (['ERR_DIAL_FAILED', 'ERR_MEMBER_TOO_OLD'].includes(error.code) || isKeyRefused(error))
        break;
    }
  }
  return explain(seed, errors, secrets);
}

function tooOldForCommand(member: string): string {
  return `${tooOldText(member)}, and use its command until then`;
}

function isKeyRefused({ code, fields }: GossipError): boolean {
  return [code, fields['remoteText']].includes('ERR_KEY_MISMATCH');
}

/** Picks the most useful error, since errors from the wrong wire format are misleading. */
function explain(seed: Address, all: readonly GossipError[], { keys, label }: Secrets): string {
  // A member without a key answers with a refusal. Other bytes in the clear, as from a web server, say nothing of keys.
  const errors = all.filter(
    ({ code, fields }) => code !== 'ERR_NOT_SEALED' || 'remoteText' in fields,
  );
  const where = formatAddress(seed);
  const has = (...codes: readonly string[]): boolean =>
    errors.some(
      ({ code, fields }) => codes.includes(code) || codes.includes(String(fields['remoteText'])),
    );
  if (has('ERR_DIAL_FAILED'))
    return `${where}: ${NOBODY_LISTENS}; name a member with --seed HOST:PORT`;
  if (has('ERR_MEMBER_TOO_OLD')) return tooOldForCommand(where);
  if (has('ERR_LABEL_MISMATCH')) {
    const theirs = label === '' ? 'a label' : `a label other than ${JSON.stringify(label)}`;
    return `${where}: the cluster has ${theirs}: give it with --label TEXT`;
  }
  const isSealed = errors.some(({ message }) => /encrypt/i.test(message));
  if (has('ERR_KEY_MISMATCH', 'ERR_NOT_SEALED', 'ERR_SEALED') || isSealed) {
    return keys.length === 0
      ? `${where}: the cluster is encrypted: set CLUSTER_KEYS, or give --key-file PATH`
      : `${where}: the members do not use this key, or use none`;
  }
  if (has('ERR_TIMEOUT')) {
    return `${where}: a process listens there but does not answer: it is stopped, busy or not a member`;
  }
  const told = errors.find(({ code }) => code === 'ERR_REMOTE');
  if (told !== undefined) return told.message;
  const wire = all.length === 1 ? ', wire (--wire)' : '';
  return `${where}: the process there is not a member, or has another label (--label)${wire} or key (--key-file)`;
}

/** A key of 16 or 24 bytes fits one wire only. */
function wiresFor({ wire }: Options, { keys }: Secrets): readonly WireName[] {
  const fits = (name: WireName): boolean =>
    keys.every(({ length }) => wireKeyLengths(name).includes(length));
  return (wire === null ? WIRE_NAMES : [wire]).filter(fits);
}

/** Looks up the targets' hosts. Those that fail are left out, and named in `failures`. */
async function resolveAll(
  targets: readonly JoinTarget[],
  { resolver }: Ports,
  failures: string[],
): Promise<readonly SeedPorts[]> {
  const resolve = (target: JoinTarget): Promise<SeedPorts[]> =>
    new Promise((done) => {
      const seed = seedPortsOf(target);
      resolveJoinTarget(resolver, { host: seed.host, port: seed.ports[0] ?? 0 }, (error, found) => {
        if (error !== null) failures.push(error.message);
        done(found.map(({ host }) => ({ ...seed, host })));
      });
    });
  return (await Promise.all(targets.map((target) => resolve(target).catch(() => [])))).flat();
}

function addressesOf(seeds: readonly SeedPorts[], which: 'ports' | 'laterPorts'): Address[] {
  const all = seeds.flatMap(({ host, [which]: ports }) => ports.map((port) => ({ host, port })));
  const distinct = new Map(all.map((address) => [formatAddress(address), address]));
  return [...distinct.values()].slice(0, MAX_SEEDS);
}

const NOBODY_LISTENS = 'nobody listens there (TCP)';
/** Timeout for one member's answer. */
const TIMEOUT_MS = 3_000;
const MAX_SEEDS = 256;
const MAX_SHOWN_FAILURES = 5;
