import type { NetworkDBOptions } from '../networkdb/index.ts';
import { TimeoutError, Validator } from '../runtime/index.ts';
import { nodeTurns } from '../runtime/node/index.ts';
import { checkFunction } from './arguments.ts';
import { withSimulation } from './failure.ts';
import type { LinkSettings } from './network/paths.ts';
import { readLinkSettings } from './network/paths.ts';
import { readNodeConfig } from './spawn-options.ts';
import type { Trace, TraceOptions } from './trace.ts';
import { World } from './world.ts';

/** Options of {@link simulate}. */
export interface SimulateOptions {
  /** Seeds all randomness: the same seed gives the same run. Any integer; default 1. */
  readonly seed?: number;
  /** Nodes that are started and joined before the scenario begins. Default 0. */
  readonly nodes?: number;
  /** `NetworkDB.create` options for every node, except `nodeName`, `bindAddress` and `runtime`. */
  readonly config?: NetworkDBOptions;
  /** Settings of every link. */
  readonly network?: Partial<LinkSettings>;
  /** Controls what the trace records. */
  readonly trace?: TraceOptions;
  /**
   * Checks every state change in every node. A broken membership or table invariant, an exceeded cap or
   * a leak on close fails the simulation with a `CheckError`. Required by `world.converge()`. Default
   * false, because it is slower.
   */
  readonly checks?: boolean;
  /** The scenario fails after this many virtual milliseconds; at least 1. Default one day. */
  readonly maxVirtualMs?: number;
}

/** The result of a simulation. */
export interface SimulationResult<T> {
  /** What the scenario returned. */
  readonly value: T;
  readonly seed: number;
  /** Virtual milliseconds that passed. */
  readonly virtualMs: number;
  readonly trace: Trace;
  /** The network's traffic counters. */
  readonly network: Readonly<Record<string, number>>;
}

/**
 * Runs a scenario in virtual time: real nodes, real bytes, a simulated network, one seed.
 *
 * While the scenario awaits `world.sleep`, `world.until` or a node's promise, time jumps from one
 * scheduled call to the next. It does not advance while code runs. Code under test must take time,
 * randomness and sockets from its `runtime`, because real timers and I/O are not reproducible. All
 * processes are killed when the scenario ends.
 *
 * @returns the scenario's value and the record of the run
 * @throws ConfigError with `ERR_CONFIG_INVALID`, listing every option that is unknown or out of range
 * @throws any error from the scenario, a process or an event listener. Its `simulation` property and
 * the end of its stack give the seed, the virtual time and the last trace lines
 * @throws TimeoutError with `ERR_TIMEOUT` after `maxVirtualMs`, or when nothing is pending that could end the wait
 * @throws StateError with `ERR_CLOSED` if the scenario ended without awaiting a call such as `until`,
 * `converge` or `spawn`; with `ERR_ARGUMENT_INVALID` if `network.setLink` or `setBandwidth` named a
 * host that never ran a process
 */
export async function simulate<T>(
  options: SimulateOptions,
  scenario: (world: World) => Promise<T> | T,
): Promise<SimulationResult<T>> {
  const { seed, nodes, maxVirtualMs, ...made } = checked(options);
  checkFunction('scenario', scenario);
  const world = new World({ seed, ...made });
  const run = async (): Promise<T> => {
    await world.spawnMany(nodes);
    return scenario(world);
  };
  try {
    const value = await drive(world, run, maxVirtualMs);
    world.checkEnd();
    const network = world.network.counters();
    return { value, seed, virtualMs: world.now, trace: world.trace, network };
  } catch (error) {
    throw withSimulation(error, world);
  } finally {
    for (const each of world.processes) each.halt();
    world.end();
  }
}

/** Advances virtual time until the scenario settles. */
async function drive<T>(world: World, run: () => Promise<T>, maxVirtualMs: number): Promise<T> {
  const running = run();
  const scenario = { isOver: false };
  const end = (): void => {
    scenario.isOver = true;
  };
  running.then(end, end);
  await nodeTurns(() => {
    // Check this first, or a failure in the final step would be missed.
    if (world.failure !== null) throw world.failure.error;
    if (scenario.isOver) return false;
    if (world.step(maxVirtualMs)) return true;
    const text = 'the scenario is stuck: it is still waiting, but nothing is scheduled';
    throw new TimeoutError('ERR_TIMEOUT', text);
  });
  return running;
}

function checked(options: SimulateOptions) {
  const validator = new Validator();
  const given: unknown = options;
  if (given === undefined) validator.check(false, 'options', given, 'an object');
  else validator.knownKeys('', given, KEYS);
  const { seed = 1, nodes = 0, maxVirtualMs = 86_400_000 } = (given ?? {}) as SimulateOptions;
  const {
    config = {},
    network = {},
    trace = {},
    checks = false,
  } = (given ?? {}) as SimulateOptions;
  checkTrace(validator, trace);
  for (const [path, value] of Object.entries({ config, network })) {
    const isObject = typeof value === 'object' && (value as unknown) !== null;
    const isFine = isObject && !Array.isArray(value);
    if (!validator.check(isFine, path, value, 'an object')) continue;
    if (path === 'config') readNodeConfig(validator, config);
    else readLinkSettings(validator, path, network);
  }
  validator.check(Number.isSafeInteger(seed), 'seed', seed, 'an integer');
  validator.integer('nodes', nodes, 0, 10_000);
  validator.integer('maxVirtualMs', maxVirtualMs, 1, Number.MAX_SAFE_INTEGER);
  validator.check(typeof checks === 'boolean', 'checks', checks, 'true or false');
  validator.throwIfAny();
  return { seed, nodes, maxVirtualMs, config, network, trace, checks };
}

function checkTrace(validator: Validator, trace: TraceOptions): void {
  validator.knownKeys('trace', trace, TRACE_KEYS);
  if (typeof trace !== 'object' || (trace as unknown) === null) return;
  const { maxLines = 1, logLevel = 'info' } = trace;
  validator.integer('trace.maxLines', maxLines, 1);
  for (const field of ['packets', 'streams', 'writes'] as const) {
    validator.boolean(`trace.${field}`, trace[field] ?? false);
  }
  validator.oneOf('trace.logLevel', logLevel, LOG_LEVELS);
}

const TRACE_KEYS = ['maxLines', 'packets', 'streams', 'writes', 'logLevel'];
const LOG_LEVELS = ['debug', 'info', 'warn', 'error', 'none'];
const KEYS = ['seed', 'nodes', 'config', 'network', 'trace', 'checks', 'maxVirtualMs'];
