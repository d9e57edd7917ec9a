import { run } from '../../../src/tools/cli/run.ts';
import { utf8 } from '../../../src/networkdb/index.ts';
import type { Terminal } from '../../../src/runtime/index.ts';
import type { SimProcess } from '../../../src/simulator/index.ts';
import { nth } from '../service/caller.ts';
import { keptEntries } from '../service/tables.ts';
import type { Fleet, Instance } from './fleet.ts';
import type { Step } from './script.ts';

/* An operator uses the command line, on a machine of their own. In a partition it is on the side of new hosts. */

/** A lasting table that only the operator writes. */
const SWITCHES = 'switches';

/** Asks for the verdict. */
export async function survey(fleet: Fleet, { id }: Step): Promise<void> {
  if (fleet.settings.variant.releases !== 'today') return;
  const asked = fleet.awake.filter(({ node }) => !fleet.cutOffFromNewHosts.includes(node.host));
  const wereApart = pairsApart(asked);
  const result = await askStatus(fleet, `status ${id}`);
  const areApart = pairsApart(asked.filter((instance) => fleet.instances.includes(instance)));
  fleet.record({
    kind: 'surveyed',
    verdict: result?.verdict ?? null,
    findings: result?.findings.map(({ code, member }) => ({ code, member })) ?? [],
    apart: areApart.filter((pair) => wereApart.includes(pair)),
  });
}

/** Changes a switch, and lets every member on the network read it at once. */
export async function operate(fleet: Fleet, step: Step): Promise<void> {
  const network = nth(fleet.networks, step.key) as string;
  // Without a key, members take orders only from their own machine.
  if (fleet.settings.variant.releases !== 'today' || fleet.keys.length === 0) return;
  const value = `position ${step.id}`;
  const members = (): Instance[] => fleet.instances.filter(({ service }) => service.site(network));
  const countReady = (): number =>
    members().filter(({ service }) => service.site(network)?.network.standing !== 'joining').length;
  const before = countReady();
  const words = ['set', network, SWITCHES, 'main', value];
  const { exitCode, result } = await command<{ holders: number }>(fleet, `set ${step.id}`, words);
  const isHeld = ({ service }: Instance): boolean =>
    service.site(network)?.network.table(SWITCHES, utf8(), { lifetime: 'network' }).get('main') ===
    value;
  const isKept = ({ node, service }: Instance): boolean =>
    service.site(network) === null &&
    keptEntries(node.db, network, SWITCHES).some((it) => it.value === value);
  fleet.record({
    ...{ kind: 'operated', network, exitCode, holders: result?.holders ?? 0 },
    readers: members().filter(isHeld).length,
    members: members().length,
    keepers: fleet.instances.filter(isKept).length,
    ready: { before, after: countReady() },
  });
}

interface Status {
  readonly verdict: string;
  readonly findings: readonly { readonly code: string; readonly member?: string }[];
}

/** What a command needs to know of a cluster. */
interface OperatedCluster extends Pick<Fleet, 'world' | 'settings' | 'keys'> {
  readonly instances: readonly Pick<Instance, 'node'>[];
}

/** Runs `networkdb status`. @param name - of its process @returns null if it printed nothing */
export async function askStatus(cluster: OperatedCluster, name: string): Promise<Status | null> {
  return (await command<Status>(cluster, name, ['status'])).result;
}

/** Runs `networkdb WORDS --json` with all members as seeds. `result` is null if it printed nothing. */
async function command<Result>(
  { world, instances, settings, keys }: OperatedCluster,
  name: string,
  words: readonly string[],
): Promise<{ readonly exitCode: number; readonly result: Result | null }> {
  const keyFile = keys.map((key) => `hex:${Buffer.from(key).toString('hex')}\n`).join('');
  let output = '';
  const terminal: Terminal = {
    args: [
      ...[...words, '--json', '--wire', settings.wire],
      ...['--seed', instances.map(({ node }) => node.host).join()],
      ...(settings.label === '' ? [] : ['--label', settings.label]),
      ...(keys.length === 0 ? [] : ['--key-file', '-']),
    ],
    ...{ columns: null, rows: null, hasColour: false },
    write: (text) => Promise.resolve(void (output += text)),
    tell: (line) => world.note(`${name}: ${line}`),
    readInput: () => Promise.resolve(new TextEncoder().encode(keyFile)),
    streamInput: () => {
      throw new Error('no step imports a backup');
    },
  };
  // The command opens new ports for each key that it tries.
  const machines: SimProcess[] = [];
  const exitCode = await run(terminal, () => {
    const machine = world.start(`${name}.${machines.length}`, () => undefined);
    machines.push(machine);
    return machine.runtime;
  });
  for (const machine of machines) machine.crash();
  world.note(`${name} exits with ${exitCode}: ${output.replace(/\s+/g, ' ')}`);
  return { exitCode, result: output === '' ? null : (JSON.parse(output) as Result) };
}

/** The pairs of processes of which neither counts the other as a member. */
function pairsApart(instances: readonly Instance[]): readonly string[] {
  const counts = (one: Instance, other: Instance): boolean =>
    ['alive', 'suspect'].includes(one.node.db.member(other.node.name)?.state ?? '');
  return instances.flatMap((one, at) =>
    instances
      .slice(at + 1)
      .filter((other) => !counts(one, other) && !counts(other, one))
      .map((other) => `${one.service.caller.life} and ${other.service.caller.life}`),
  );
}
