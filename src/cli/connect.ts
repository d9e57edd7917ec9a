import type { WireName } from '../codec/index.ts';
import { WIRE_NAMES, wireKeyLengths } from '../codec/index.ts';
import type { JoinTarget, ListedNode, QueryClient, RuntimeOptions } from '../memberlist/index.ts';
import { parseJoinTarget, resolveJoinTarget, resolvePorts } from '../memberlist/index.ts';
import type { Address, Terminal } from '../runtime/index.ts';
import { formatAddress, GossipError } from '../runtime/index.ts';
import { Surveyor } from '../survey/index.ts';
import { Clients, firstOf } from './attempts.ts';
import { EXIT, Failure } from './failure.ts';
import type { Secrets } from './keys.ts';
import { readSecrets } from './keys.ts';
import type { Options } from './options.ts';
import { DEFAULT_PORT, seedsOf } from './seeds.ts';

/** A reachable member and the settings needed to talk to it. */
export interface Session {
  readonly client: QueryClient;
  readonly wire: WireName;
  readonly secrets: Secrets;
  readonly seed: Address;
  /** The members as the seed knows them, in all states. */
  readonly nodes: readonly ListedNode[];
}

/** A session, and the means to survey the cluster through all seeds. */
export interface Cluster extends Session {
  readonly surveyor: Surveyor;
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
  const tries = candidates.map((secrets) => ({ secrets, wires: wiresFor(options, secrets) }));
  if (tries.every(({ wires }) => wires.length === 0)) {
    const wire = options.wire ?? WIRE_NAMES.join(' or ');
    throw new Failure(EXIT.usage, `the key has the wrong length for the ${wire} wire`);
  }
  // A first seed that is no address is a mistake. A later one is, only if no other answers.
  targets.slice(0, 1).forEach(endpointOf);
  const failures: string[] = [];
  const resolving = targets.map((target) =>
    addressesOf(target, ports.resolver, failures).catch(() => []),
  );
  const all = (await Promise.all(resolving)).flat();
  const seeds = [...new Map(all.map((seed) => [formatAddress(seed), seed])).values()].slice(
    0,
    MAX_SEEDS,
  );
  const clients = new Clients(makeRuntime);
  const reasons = seeds.map((): string[] => []);
  const attempts = seeds.map((seed, at) => async () => {
    for (const { secrets, wires } of tries.filter((each) => each.wires.length > 0)) {
      const result = await tryWires(seed, wires, secrets, clients);
      if (typeof result !== 'string') return result;
      reasons[at]?.push(result);
    }
    return null;
  });
  let session: Session | null = null;
  try {
    session = await firstOf(attempts, ports.clock);
  } finally {
    await clients.closeAllBut(session?.client);
  }
  if (session !== null) {
    const inOrder = [...new Set([session.seed, ...seeds])];
    return { ...session, surveyor: new Surveyor(session.client, () => inOrder, session.nodes) };
  }
  targets.forEach(endpointOf);
  const shown = [...new Set([...failures, ...reasons.flat()])].slice(0, MAX_SHOWN_FAILURES);
  throw new Failure(EXIT.noAnswer, shown.join('\n'));
}

async function tryWires(
  seed: Address,
  wires: readonly WireName[],
  secrets: Secrets,
  clients: Clients,
): Promise<Session | string> {
  const errors: GossipError[] = [];
  for (const wire of wires) {
    const client = await clients.open({
      wire,
      label: secrets.label,
      ...(secrets.keys.length === 0 ? {} : { encryption: { keys: secrets.keys } }),
      limits: { streamTimeoutMs: TIMEOUT_MS },
    });
    if (client === null) break;
    try {
      return { client, wire, secrets, seed, nodes: await client.members(seed) };
    } catch (error) {
      await clients.close(client);
      if (!(error instanceof GossipError)) throw error;
      errors.push(error);
      // Nothing is listening, so another wire format would not help.
      if (error.code === 'ERR_DIAL_FAILED') break;
    }
  }
  return explain(seed, errors, secrets);
}

/** Picks the most useful error, since errors from the wrong wire format are misleading. */
function explain(seed: Address, errors: readonly GossipError[], { keys, label }: Secrets): string {
  const where = formatAddress(seed);
  const has = (...codes: readonly string[]): boolean =>
    errors.some(
      ({ code, fields }) => codes.includes(code) || codes.includes(String(fields['remoteText'])),
    );
  if (has('ERR_DIAL_FAILED'))
    return `${where}: nobody listens there (TCP); name a member with --seed HOST:PORT`;
  if (has('ERR_LABEL_MISMATCH')) {
    const theirs = label === '' ? 'a label' : `a label other than ${JSON.stringify(label)}`;
    return `${where}: the cluster has ${theirs}: give it with --label TEXT`;
  }
  const isSealed = errors.some(({ message }) => /encrypt/i.test(message));
  if (has('ERR_KEY_MISMATCH', 'ERR_NOT_SEALED', 'ERR_SEALED') || isSealed) {
    return keys.length === 0
      ? `${where}: the cluster is encrypted: give its key with --key-file PATH`
      : `${where}: the members do not use this key, or use none`;
  }
  if (has('ERR_TIMEOUT')) {
    return `${where}: a process listens there but does not answer: it is stopped, busy or not a member`;
  }
  const told = errors.find(({ code }) => code === 'ERR_REMOTE');
  if (told !== undefined) return told.message;
  const wire = errors.length === 1 ? ', wire (--wire)' : '';
  return `${where}: the process there is not a member, or has another label (--label)${wire} or key (--key-file)`;
}

/** A key of 16 or 24 bytes fits one wire only. */
function wiresFor({ wire }: Options, { keys }: Secrets): readonly WireName[] {
  const fits = (name: WireName): boolean =>
    keys.every(({ length }) => wireKeyLengths(name).includes(length));
  return (wire === null ? WIRE_NAMES : [wire]).filter(fits);
}

async function addressesOf(
  target: JoinTarget,
  resolver: Parameters<typeof resolveJoinTarget>[0],
  failures: string[],
): Promise<readonly Address[]> {
  const endpoint = endpointOf(target);
  return new Promise((resolve) => {
    resolveJoinTarget(resolver, endpoint, (error, endpoints) => {
      if (error !== null) failures.push(error.message);
      resolve(endpoints);
    });
  });
}

function endpointOf(target: JoinTarget): Address {
  try {
    return parseJoinTarget(target, DEFAULT_PORT);
  } catch {
    throw new Failure(
      EXIT.usage,
      `${JSON.stringify(target)} is not an address: HOST, HOST:PORT or [IPv6]:PORT`,
    );
  }
}

/** Timeout for one member's answer. */
const TIMEOUT_MS = 3_000;
const MAX_SEEDS = 64;
const MAX_SHOWN_FAILURES = 5;
