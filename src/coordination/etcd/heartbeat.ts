import type { ConfigProblem } from '../../runtime/index.ts';
import { ConfigError, Validator } from '../../runtime/index.ts';

/** How often a node renews its registration, and when the registration expires. */
export interface HeartbeatOptions {
  /**
   * Milliseconds between two heartbeats.
   *
   * @defaultValue a third of `ttlMs`, or 20000
   */
  readonly heartbeatMs?: number;
  /**
   * Milliseconds after which a silent node counts as down. Must exceed `heartbeatMs`; twice as long
   * is safer. etcd counts in whole seconds, with a minimum of 2.
   *
   * @defaultValue three times `heartbeatMs`, or 60000
   */
  readonly ttlMs?: number;
}

/** Derives a missing value from the other one. @throws ConfigError with `ERR_CONFIG_INVALID` */
export function resolveHeartbeat(options: HeartbeatOptions): Required<HeartbeatOptions> {
  const validator = new Validator();
  const { heartbeatMs, ttlMs } = options;
  if (heartbeatMs !== undefined) validator.duration('heartbeatMs', heartbeatMs);
  if (ttlMs !== undefined) validator.duration('ttlMs', ttlMs);
  validator.throwIfAny();
  const resolved = {
    heartbeatMs:
      heartbeatMs ?? (ttlMs === undefined ? DEFAULT_HEARTBEAT_MS : Math.floor(ttlMs / 3)),
    ttlMs: ttlMs ?? (heartbeatMs ?? DEFAULT_HEARTBEAT_MS) * 3,
  };
  const rule = `above heartbeatMs, which is ${resolved.heartbeatMs}`;
  validator.check(resolved.ttlMs > resolved.heartbeatMs, 'ttlMs', ttlMs, rule);
  validator.throwIfAny();
  return resolved;
}

/**
 * Reads Docker's text options `discovery.heartbeat` and `discovery.ttl`, both in whole seconds, as its daemon does.
 *
 * Ignores options that do not start with `discovery.`.
 *
 * @throws ConfigError with `ERR_CONFIG_INVALID`, listing every problem
 */
export function parseDiscoveryOptions(
  options: Readonly<Record<string, string>>,
): Required<HeartbeatOptions> {
  const problems: ConfigProblem[] = [];
  for (const [path, value] of Object.entries(options)) {
    if (!path.startsWith('discovery.')) continue;
    const isKnown = path === HEARTBEAT || path === TTL;
    if (!isKnown) problems.push({ path, value, rule: `${HEARTBEAT} or ${TTL}` });
    else if (!isSeconds(value)) problems.push({ path, value, rule: 'whole seconds above 0' });
  }
  if (problems.length > 0) throw new ConfigError(problems);
  const given = { heartbeat: options[HEARTBEAT], ttl: options[TTL] };
  const ttl = Number(given.ttl ?? 3 * Number(given.heartbeat ?? DEFAULT_HEARTBEAT_MS / 1_000));
  const heartbeat = Number(given.heartbeat ?? Math.floor(ttl / 3));
  const rule =
    given.heartbeat === undefined
      ? `at least 3, or given with ${HEARTBEAT}`
      : `above ${HEARTBEAT}, which is ${heartbeat}`;
  if (heartbeat < 1 || ttl <= heartbeat) {
    throw new ConfigError([{ path: TTL, value: given.ttl, rule }]);
  }
  return { heartbeatMs: heartbeat * 1_000, ttlMs: ttl * 1_000 };
}

/** Follows Go's integer syntax: allows a sign and leading zeros, but no spaces, fractions or units. */
function isSeconds(text: unknown): boolean {
  return typeof text === 'string' && /^\+?\d{1,7}$/.test(text) && Number(text) > 0;
}

const HEARTBEAT = 'discovery.heartbeat';
const TTL = 'discovery.ttl';
/** Docker's default. */
const DEFAULT_HEARTBEAT_MS = 20_000;
