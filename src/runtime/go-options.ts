/**
 * Returns our option for a field of `Config` in Docker's NetworkDB or HashiCorp's memberlist, or null if there is none.
 * Letter case does not count, because people write `nodeId` for `NodeID`.
 */
export function optionForGoName(name: string): string | null {
  const wanted = name.toLowerCase();
  return Object.entries(OPTIONS).find(([go]) => go.toLowerCase() === wanted)?.[1] ?? null;
}

/** Returns advice for a field of Go's that cannot just be renamed, or null for any other name. */
export function adviceForGoName(name: string): string | null {
  return ADVICE.get(name.toLowerCase()) ?? null;
}

const ADVICE: ReadonlyMap<string, string> = new Map([
  ['disabletcppings', 'to turn TCP pings off, set probe.streamFallback to false'],
  ['disabletcppingsfornode', 'use probe.streamFallback, which has the opposite meaning'],
  ['events', 'to hear of members, add listeners with on()'],
]);

/** Leaves out the names that differ from ours only in their case, such as `BindPort`. */
const OPTIONS: Readonly<Record<string, string>> = {
  // Docker's NetworkDB
  NodeID: 'nodeName',
  BindAddr: 'bindAddress',
  AdvertiseAddr: 'advertiseAddress',
  Keys: 'encryption.keys',
  PacketBufferSize: 'maxPacketBytes',
  StatsPrintPeriod: 'logging.statsIntervalMs',
  HealthPrintPeriod: 'logging.healthIntervalMs',
  reapEntryInterval: 'tables.reapEntryMs',
  reapNetworkInterval: 'tables.reapEntryMs',
  rejoinClusterInterval: 'rejoin.bootstrapIntervalMs',
  // Its constants
  reapPeriod: 'tables.reapPeriodMs',
  retryInterval: 'rejoin.reconnectIntervalMs',
  // memberlist
  Name: 'nodeName',
  Transport: 'runtime.transport',
  TCPTimeout: 'limits.streamTimeoutMs',
  IndirectChecks: 'probe.indirectChecks',
  RetransmitMult: 'gossip.retransmitMult',
  SuspicionMult: 'suspicion.mult',
  SuspicionMaxTimeoutMult: 'suspicion.maxTimeoutMult',
  PushPullInterval: 'pushPull.intervalMs',
  ProbeInterval: 'probe.intervalMs',
  ProbeTimeout: 'probe.timeoutMs',
  AwarenessMaxMultiplier: 'awareness.maxMult',
  GossipInterval: 'gossip.intervalMs',
  GossipNodes: 'gossip.nodes',
  GossipToTheDeadTime: 'gossip.toTheDeadMs',
  GossipVerifyIncoming: 'encryption.verifyIncoming',
  GossipVerifyOutgoing: 'encryption.verifyOutgoing',
  EnableCompression: 'compression',
  SecretKey: 'encryption.keys',
  Keyring: 'encryption.keys',
  DelegateProtocolVersion: 'delegateVersion.current',
  DelegateProtocolMin: 'delegateVersion.min',
  DelegateProtocolMax: 'delegateVersion.max',
  DNSConfigPath: 'dns.configPath',
  LogOutput: 'logger',
  HandoffQueueDepth: 'limits.maxWaitingUserMessages',
  UDPBufferSize: 'maxPacketBytes',
  CIDRsAllowed: 'allowedNetworks',
};
