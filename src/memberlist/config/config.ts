import {
  canonicalHost,
  isLinkLocalV6,
  isReachableHost,
  LINK_LOCAL_PROBLEM,
  isWellFormed,
  utf8,
  utf8Length,
  Validator,
} from '../../runtime/index.ts';
import {
  NO_BYTES,
  readKey,
  WIRE_NAMES,
  wireKeyLengths,
  wireStreamLimits,
} from '../../codec/index.ts';
import { isAddressBlock } from './allowed-networks.ts';
import { PROTOCOL_VERSION } from './compatibility.ts';
import { checkNodeName, isNodeName } from './node-name.ts';
import { HIGH_INCARNATION } from '../members/precedence.ts';
import type {
  DelegateVersion,
  DnsOptions,
  MemberlistConfig,
  MemberlistLimits,
  MemberlistOptions,
  Profile,
  RuntimeOptions,
  WireName,
} from './options.ts';

type Timings = Pick<
  MemberlistConfig,
  'probe' | 'suspicion' | 'awareness' | 'gossip' | 'pushPull' | 'rejoin' | 'dns' | 'limits'
>;

/** memberlist's published LAN numbers. */
const LAN: Timings = {
  probe: {
    intervalMs: 1000,
    timeoutMs: 500,
    indirectChecks: 3,
    streamFallback: true,
    nacks: true,
  },
  suspicion: { mult: 4, maxTimeoutMult: 6, buddySystem: true, secondChance: true },
  awareness: { maxMult: 8, loopHealth: true },
  gossip: {
    intervalMs: 200,
    prompt: true,
    nodes: 3,
    toTheDeadMs: 30_000,
    retransmitMult: 4,
    maxBytesPerSecond: 4_000_000,
    userBroadcastShare: 0.25,
  },
  pushPull: { intervalMs: 30_000 },
  rejoin: { reconnectIntervalMs: 1000, bootstrapIntervalMs: 60_000, peersFile: null },
  dns: { tcp: true, configPath: '/etc/resolv.conf', tcpTimeoutMs: 2000, timeoutMs: 5000 },
  limits: {
    maxMembers: 65_536,
    maxMetadataBytes: 65_536,
    maxQueuedBroadcasts: 131_072,
    maxInboundStreams: 512,
    maxConcurrentPushPulls: 127,
    maxStreamMessageBytes: 64 * 1024 * 1024,
    streamTimeoutMs: 10_000,
    maxRelayedProbes: 1024,
    maxWaitingUserMessages: 1024,
  },
};

/** How each profile differs from `lan`. */
const PROFILE_CHANGES: Record<
  Profile,
  { readonly [Group in keyof Timings]?: Partial<Timings[Group]> }
> = {
  lan: {},
  wan: {
    probe: { intervalMs: 5000, timeoutMs: 3000 },
    suspicion: { mult: 6 },
    gossip: { intervalMs: 500, nodes: 4, toTheDeadMs: 60_000 },
    pushPull: { intervalMs: 60_000 },
    limits: { streamTimeoutMs: 30_000 },
  },
  local: {
    probe: { intervalMs: 1000, timeoutMs: 200, indirectChecks: 1 },
    suspicion: { mult: 3 },
    gossip: { intervalMs: 100, toTheDeadMs: 15_000, retransmitMult: 2 },
    pushPull: { intervalMs: 15_000 },
    limits: { streamTimeoutMs: 1000 },
  },
};

/** All top-level option names. A higher layer may add its own. */
export const MEMBERLIST_OPTION_KEYS = [
  'nodeName',
  'bindAddress',
  'bindPort',
  'advertiseAddress',
  'advertisePort',
  'wire',
  'protocolVersion',
  'delegateVersion',
  'compression',
  'label',
  'skipInboundLabelCheck',
  'requireNodeNames',
  'initialIncarnation',
  'allowedNetworks',
  'maxPacketBytes',
  'maxDirectPacketBytes',
  'userMessageOrder',
  'profile',
  'encryption',
  'probe',
  'suspicion',
  'awareness',
  'gossip',
  'pushPull',
  'rejoin',
  'dns',
  'limits',
  'runtime',
] as const;

/**
 * Fills in defaults, checks everything and freezes the result.
 *
 * @throws ConfigError with `ERR_CONFIG_INVALID`, listing every problem at once
 */
export function resolveMemberlistConfig(options: MemberlistOptions): MemberlistConfig {
  const validator = new Validator();
  if (!validator.knownKeys('', options, MEMBERLIST_OPTION_KEYS)) {
    if (typeof options !== 'object' || (options as unknown) === null) validator.throwIfAny();
  }
  const config = readMemberlistOptions(options, validator);
  validator.throwIfAny();
  return config;
}

/**
 * Resolves options without throwing, so that a higher layer can add its own checks first.
 *
 * @param validator - collects every problem; the result is valid only if there are none
 */
export function readMemberlistOptions(
  options: MemberlistOptions,
  validator: Validator,
): MemberlistConfig {
  const config = fillDefaults(options, validator);
  checkIdentity(options, config, validator);
  checkAllowedNetworks(options.allowedNetworks, validator);
  checkVersions(options, config, validator);
  checkEncryption(options, wireOf(options), validator);
  checkPacketSize(config, validator);
  checkRuntime(options.runtime, validator);
  checkTimings(config, validator);
  checkDns(config.dns, validator);
  checkLimits(config.limits, wireOf(options), validator);
  return config;
}

/** Checks only that each port has a known name and is an object, and that the logger has every level. */
function checkRuntime(runtime: RuntimeOptions | undefined, validator: Validator): void {
  const isFine = runtime === undefined || isGroup(runtime);
  if (!validator.check(isFine, 'runtime', runtime, 'an object') || runtime === undefined) return;
  validator.knownKeys('runtime', runtime, [...PORTS, 'onListenerThrow']);
  for (const name of PORTS) {
    const port: unknown = runtime[name];
    validator.check(port === undefined || isGroup(port), `runtime.${name}`, port, 'an object');
  }
  const { onListenerThrow: onThrow } = runtime as Record<string, unknown>;
  const isCall = onThrow === undefined || typeof onThrow === 'function';
  validator.check(isCall, 'runtime.onListenerThrow', onThrow, 'a function');
  const logger: unknown = runtime.logger;
  if (!isGroup(logger)) return;
  const levels = logger as Record<string, unknown>;
  const hasAll = LOG_LEVELS.every((level) => typeof levels[level] === 'function');
  validator.check(hasAll, 'runtime.logger', logger, `an object with ${LOG_LEVELS.join(', ')}`);
}

const LOG_LEVELS = ['debug', 'info', 'warn', 'error'];
const PORTS = ['clock', 'random', 'entropy', 'transport', 'resolver', 'files', 'logger'] as const;

function fillDefaults(options: MemberlistOptions, validator: Validator): MemberlistConfig {
  const profile = options.profile ?? 'lan';
  const known = validator.oneOf('profile', profile, ['lan', 'wan', 'local']);
  const changes = PROFILE_CHANGES[known ? profile : 'lan'];
  const wire = options.wire ?? 'protobuf';
  const group = <Name extends keyof Timings>(name: Name, given = options[name]): Timings[Name] => {
    validator.knownKeys(name, given, Object.keys(LAN[name]));
    const merged: unknown = { ...LAN[name], ...changes[name], ...defined(given) };
    return Object.freeze(merged) as Timings[Name];
  };
  const encryption = options.encryption;
  const maxPacketBytes = options.maxPacketBytes ?? 1400;
  const label = typeof options.label === 'string' ? utf8(options.label) : NO_BYTES;
  return Object.freeze({
    nodeName: options.nodeName ?? null,
    bindAddress: options.bindAddress === undefined ? null : canonicalHost(options.bindAddress),
    bindPort: options.bindPort ?? 7946,
    advertiseAddress:
      options.advertiseAddress === undefined ? null : canonicalHost(options.advertiseAddress),
    advertisePort: options.advertisePort ?? null,
    wire,
    protocolVersion: options.protocolVersion ?? PROTOCOL_VERSION.current,
    delegateVersion: Object.freeze({ ...NO_DELEGATE_VERSION, ...defined(options.delegateVersion) }),
    compression: options.compression ?? true,
    label,
    skipInboundLabelCheck: options.skipInboundLabelCheck ?? false,
    requireNodeNames: options.requireNodeNames ?? false,
    initialIncarnation: options.initialIncarnation ?? 0,
    allowedNetworks: Array.isArray(options.allowedNetworks)
      ? options.allowedNetworks.map(String)
      : null,
    maxPacketBytes,
    maxDirectPacketBytes: options.maxDirectPacketBytes ?? maxPacketBytes,
    userMessageOrder: options.userMessageOrder ?? 'fifo',
    encryption: Object.freeze({
      keys: Object.freeze(copiedKeys(encryption?.keys, wireKeyLengths(wireOf(options)))),
      verifyIncoming: encryption?.verifyIncoming ?? true,
      verifyOutgoing: encryption?.verifyOutgoing ?? true,
      keyLogFile: encryption?.keyLogFile ?? null,
      keyFile: encryption?.keyFile ?? null,
      rotateEveryMs: encryption?.rotateEveryMs ?? false,
    }),
    probe: group('probe'),
    suspicion: group('suspicion'),
    awareness: group('awareness'),
    gossip: group('gossip'),
    pushPull: group('pushPull'),
    rejoin: group('rejoin'),
    dns: group('dns', withTcpName(options.dns)),
    limits: withStreamLimit(group('limits'), options),
  });
}

function checkIdentity(
  options: MemberlistOptions,
  config: MemberlistConfig,
  validator: Validator,
): void {
  if (options.nodeName !== undefined) checkNodeName(options.nodeName, validator);
  checkAddresses(options, validator);
  validator.integer('bindPort', config.bindPort, 0, 65_535);
  if (config.advertisePort !== null)
    validator.integer('advertisePort', config.advertisePort, 1, 65_535);
  validator.oneOf('wire', config.wire, WIRE_NAMES);
  const label = options.label;
  validator.check(
    label === undefined ||
      (typeof label === 'string' && isWellFormed(label) && config.label.length <= 255),
    'label',
    label,
    'text of at most 255 bytes',
  );
  validator.boolean('skipInboundLabelCheck', config.skipInboundLabelCheck);
  validator.boolean('requireNodeNames', config.requireNodeNames);
  validator.oneOf('userMessageOrder', config.userMessageOrder, ['fifo', 'lifo']);
  const { initialIncarnation } = config;
  validator.integer('initialIncarnation', initialIncarnation, 0, HIGH_INCARNATION - 1);
}

/**
 * Returns the minimum packet size in bytes. A packet must fit the largest probe message (an indirect
 * ping, which names two members), or members with long names could not be probed.
 */
export function minPacketBytes({
  label,
  nodeName,
  wire,
}: Pick<MemberlistConfig, 'label' | 'nodeName' | 'wire'>): number {
  const nameBytes = isNodeName(nodeName) ? utf8Length(nodeName) : 0;
  return label.length + 2 * nameBytes + MESSAGE_OVERHEAD_BYTES[wireOf({ wire })];
}

function checkPacketSize(config: MemberlistConfig, validator: Validator): void {
  const { maxPacketBytes, maxDirectPacketBytes } = config;
  const isSize = validator.integer('maxPacketBytes', maxPacketBytes, 512, 65_507);
  if (maxDirectPacketBytes !== maxPacketBytes) {
    validator.integer('maxDirectPacketBytes', maxDirectPacketBytes, 512, 65_507);
  }
  if (!isSize) return;
  const needed = minPacketBytes(config);
  const rule = `${needed} or more with this label and node name`;
  validator.check(maxPacketBytes >= needed, 'maxPacketBytes', maxPacketBytes, rule);
  const holds = maxDirectPacketBytes >= maxPacketBytes;
  const path = 'maxDirectPacketBytes';
  validator.check(holds, path, maxDirectPacketBytes, 'maxPacketBytes or more');
}

/** Validates the bind address, the advertise address and their combination. */
function checkAddresses(
  { bindAddress, advertiseAddress }: MemberlistOptions,
  validator: Validator,
): void {
  const isBind = checkHost('bindAddress', bindAddress, 'an IP address', validator);
  const rule = 'an IP address that others can send to';
  const isAdvertise =
    checkHost('advertiseAddress', advertiseAddress, rule, validator) &&
    validator.check(
      isReachableHost(canonicalHost(advertiseAddress ?? '') ?? LOOPBACK),
      'advertiseAddress',
      advertiseAddress,
      rule,
    );
  if (!isBind || !isAdvertise || bindAddress === undefined || advertiseAddress === undefined)
    return;
  const bound = canonicalHost(bindAddress) ?? '';
  const family = bound.includes(':') ? 'IPv6' : 'IPv4';
  const isListening = bound === '::' || isV6(advertiseAddress) === isV6(bound);
  const familyRule = `an ${family} address, as bindAddress is one; bindAddress '::' listens on both`;
  validator.check(isListening, 'advertiseAddress', advertiseAddress, familyRule);
}

function checkHost(path: string, host: unknown, rule: string, validator: Validator): boolean {
  if (host === undefined) return true;
  const isText = typeof host === 'string';
  if (isText && isLinkLocalV6(host)) {
    return validator.check(false, path, host, `${rule}: ${LINK_LOCAL_PROBLEM}`);
  }
  return validator.check(isText && canonicalHost(host) !== null, path, host, rule);
}

function isV6(host: string): boolean {
  return canonicalHost(host)?.includes(':') === true;
}

const LOOPBACK = '127.0.0.1';

function checkAllowedNetworks(allowed: unknown, validator: Validator): void {
  const holds =
    allowed === undefined ||
    (Array.isArray(allowed) && allowed.length > 0 && allowed.every(isAddressBlock));
  const rule = 'a list of address blocks such as 10.0.0.0/8, not empty';
  validator.check(holds, 'allowedNetworks', allowed, rule);
}

function checkVersions(
  options: MemberlistOptions,
  { protocolVersion, delegateVersion: { min, max, current }, compression }: MemberlistConfig,
  validator: Validator,
): void {
  validator.integer('protocolVersion', protocolVersion, PROTOCOL_VERSION.min, PROTOCOL_VERSION.max);
  validator.knownKeys('delegateVersion', options.delegateVersion, Object.keys(NO_DELEGATE_VERSION));
  const isMin = validator.integer('delegateVersion.min', min, 0, 255);
  const isMax = validator.integer('delegateVersion.max', max, 0, 255);
  if (isMin && isMax) validator.integer('delegateVersion.current', current, min, max);
  validator.boolean('compression', compression);
}

function checkEncryption(options: MemberlistOptions, wire: WireName, validator: Validator): void {
  const encryption = options.encryption;
  validator.knownKeys('encryption', encryption, ENCRYPTION_KEYS);
  if (!isGroup(encryption)) return;
  const { keyFile = null, keyLogFile = null, rotateEveryMs = false } = encryption;
  for (const [name, path] of Object.entries({ keyFile, keyLogFile })) {
    const isPath = path === null || (typeof path === 'string' && path !== '');
    validator.check(isPath, `encryption.${name}`, path, 'a path or null');
  }
  if (validator.durationOrOff('encryption.rotateEveryMs', rotateEveryMs)) {
    const isLong = rotateEveryMs === false || rotateEveryMs >= MIN_ROTATION_MS;
    validator.check(
      isLong,
      'encryption.rotateEveryMs',
      rotateEveryMs,
      'a minute or more, or false',
    );
  }
  const keys: unknown = encryption.keys;
  const isList = Array.isArray(keys) && keys.length > 0;
  const isInFile = keys === undefined && keyFile !== null;
  const rule = 'a list of one key or more, unless encryption.keyFile is set';
  if (!isInFile && validator.checkSecret(isList, 'encryption.keys', keys, rule)) {
    (keys as unknown[]).forEach((key, index) => {
      const { rule } = readKey(key, wireKeyLengths(wire));
      if (rule !== null) validator.checkSecret(false, `encryption.keys[${index}]`, key, rule);
    });
  }
  validator.boolean('encryption.verifyIncoming', encryption.verifyIncoming ?? true);
  const { verifyIncoming = true, verifyOutgoing = true } = encryption;
  if (!validator.boolean('encryption.verifyOutgoing', verifyOutgoing)) return;
  const holds = verifyOutgoing || !verifyIncoming;
  const sealed =
    'true, unless encryption.verifyIncoming is false: it could not read its own replies';
  validator.check(holds, 'encryption.verifyOutgoing', verifyOutgoing, sealed);
}

const ENCRYPTION_KEYS = [
  'keys',
  'keyFile',
  'rotateEveryMs',
  'verifyIncoming',
  'verifyOutgoing',
  'keyLogFile',
];
const MIN_ROTATION_MS = 60_000;

function checkTimings(config: MemberlistConfig, validator: Validator): void {
  const { probe, suspicion, awareness, gossip, pushPull, rejoin } = config;
  validator.durationOrOff('probe.intervalMs', probe.intervalMs);
  const timeout = validator.duration('probe.timeoutMs', probe.timeoutMs);
  if (timeout && typeof probe.intervalMs === 'number') {
    const holds = probe.timeoutMs < probe.intervalMs;
    const rule = `below probe.intervalMs, which is ${probe.intervalMs}`;
    validator.check(holds, 'probe.timeoutMs', probe.timeoutMs, rule);
  }
  validator.integer('probe.indirectChecks', probe.indirectChecks, 0, 64);
  const { streamFallback } = probe;
  const isSwitch = typeof streamFallback === 'boolean' || typeof streamFallback === 'function';
  const switchRule = 'true, false, or a function that returns a boolean for a node name';
  validator.check(isSwitch, 'probe.streamFallback', streamFallback, switchRule);
  validator.boolean('probe.nacks', probe.nacks);
  validator.integer('suspicion.mult', suspicion.mult, 1, 100);
  validator.integer('suspicion.maxTimeoutMult', suspicion.maxTimeoutMult, 1, 100);
  validator.boolean('suspicion.buddySystem', suspicion.buddySystem);
  validator.boolean('suspicion.secondChance', suspicion.secondChance);
  validator.integer('awareness.maxMult', awareness.maxMult, 1, 100);
  validator.boolean('awareness.loopHealth', awareness.loopHealth);
  validator.durationOrOff('gossip.intervalMs', gossip.intervalMs);
  validator.boolean('gossip.prompt', gossip.prompt);
  validator.integer('gossip.nodes', gossip.nodes, 1, 64);
  validator.duration('gossip.toTheDeadMs', gossip.toTheDeadMs);
  validator.integer('gossip.retransmitMult', gossip.retransmitMult, 1, 100);
  validator.integer('gossip.maxBytesPerSecond', gossip.maxBytesPerSecond, 10_000);
  const { userBroadcastShare: share } = gossip;
  const isShare = typeof share === 'number' && share >= 0 && share <= 0.9;
  validator.check(isShare, 'gossip.userBroadcastShare', share, 'a number from 0 to 0.9');
  validator.durationOrOff('pushPull.intervalMs', pushPull.intervalMs);
  validator.durationOrOff('rejoin.reconnectIntervalMs', rejoin.reconnectIntervalMs);
  validator.durationOrOff('rejoin.bootstrapIntervalMs', rejoin.bootstrapIntervalMs);
  const { peersFile } = rejoin;
  const isPath = peersFile === null || (typeof peersFile === 'string' && peersFile !== '');
  validator.check(isPath, 'rejoin.peersFile', peersFile, 'a path, or null for none');
}

function checkDns(dns: DnsOptions, validator: Validator): void {
  const { tcp, configPath, tcpTimeoutMs, timeoutMs } = dns;
  const isTcp = validator.boolean('dns.tcp', tcp) && tcp;
  const isPath = typeof configPath === 'string' && configPath !== '';
  validator.check(isPath, 'dns.configPath', configPath, 'a path');
  const isTcpTimeout = validator.duration('dns.tcpTimeoutMs', tcpTimeoutMs);
  if (!validator.duration('dns.timeoutMs', timeoutMs) || !isTcpTimeout || !isTcp) return;
  const rule = `below dns.timeoutMs, which is ${timeoutMs}`;
  validator.check(tcpTimeoutMs < timeoutMs, 'dns.tcpTimeoutMs', tcpTimeoutMs, rule);
}

function checkLimits(limits: MemberlistLimits, wire: WireName, validator: Validator): void {
  validator.integer('limits.maxMembers', limits.maxMembers, 2);
  validator.integer('limits.maxMetadataBytes', limits.maxMetadataBytes, 512, 65_536);
  validator.integer('limits.maxQueuedBroadcasts', limits.maxQueuedBroadcasts, 64);
  validator.integer('limits.maxInboundStreams', limits.maxInboundStreams, 1, 65_536);
  validator.integer('limits.maxConcurrentPushPulls', limits.maxConcurrentPushPulls, 1, 65_536);
  validator.integer(
    'limits.maxStreamMessageBytes',
    limits.maxStreamMessageBytes,
    65_536,
    wireStreamLimits(wire).maxUserMessageBytes,
  );
  validator.duration('limits.streamTimeoutMs', limits.streamTimeoutMs);
  validator.integer('limits.maxRelayedProbes', limits.maxRelayedProbes, 1, 65_536);
  const { maxWaitingUserMessages } = limits;
  validator.integer('limits.maxWaitingUserMessages', maxWaitingUserMessages, 64, 1_048_576);
}

/** Size of an indirect ping without its two names: other fields, encryption overhead and label header. */
const MESSAGE_OVERHEAD_BYTES: Readonly<Record<WireName, number>> = {
  protobuf: 112,
  memberlist: 176,
};
const NO_DELEGATE_VERSION: DelegateVersion = { min: 0, max: 0, current: 0 };

/** The wire to validate other options against. An unknown wire name is reported separately. */
function wireOf({ wire }: MemberlistOptions): WireName {
  return WIRE_NAMES.find((name) => name === wire) ?? 'protobuf';
}

/** Defaults the stream message limit to the wire's maximum, which is lower on the Go wire. */
function withStreamLimit(limits: MemberlistLimits, options: MemberlistOptions): MemberlistLimits {
  if (options.limits?.maxStreamMessageBytes !== undefined) return limits;
  const { maxUserMessageBytes } = wireStreamLimits(wireOf(options));
  return Object.freeze({ ...limits, maxStreamMessageBytes: maxUserMessageBytes });
}

function isGroup(value: unknown): value is object {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/** Copies the valid keys. Invalid ones are reported separately. */
function copiedKeys(keys: unknown, lengths: readonly number[]): Uint8Array[] {
  if (!Array.isArray(keys)) return [];
  const read = (keys as unknown[]).map((key) => readKey(key, lengths).bytes);
  return read.filter((bytes) => bytes !== null).map((bytes) => new Uint8Array(bytes));
}

/** `tcpFirst` is the former name of `tcp`. */
function withTcpName(dns: MemberlistOptions['dns']): MemberlistOptions['dns'] {
  if (!isGroup(dns) || dns.tcpFirst === undefined) return dns;
  const { tcpFirst, ...others } = dns;
  return { tcp: tcpFirst, ...defined(others) };
}

/** Removes undefined fields, so that they do not override defaults. */
function defined<T extends object>(value: T | undefined): Partial<T> {
  if (!isGroup(value)) return {};
  return Object.fromEntries(Object.entries(value).filter(([, v]) => v !== undefined)) as Partial<T>;
}
