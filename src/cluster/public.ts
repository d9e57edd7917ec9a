/**
 * SWIM membership alone, without tables. It can also join a cluster of Go's memberlist.
 *
 * @module
 */

// index.ts adds internals for higher layers, and is not exported from the package.

export type {
  AdmissionDelegate,
  AwarenessOptions,
  BroadcastOptions,
  DelegateVersion,
  DnsOptions,
  EncryptionInput,
  EncryptionOptions,
  EventItem,
  EventStreamOptions,
  GossipOptions,
  Listener,
  Member,
  MemberEvent,
  MemberEventMap,
  MemberlistDelegates,
  MemberlistLimits,
  MemberlistOptions,
  MemberObserver,
  MessageEndpoint,
  MessageTarget,
  NameConflict,
  PingDelegate,
  PortRange,
  ProbeOptions,
  Profile,
  PushPullOptions,
  RejoinOptions,
  RuntimeOptions,
  SuspicionOptions,
  UserDelegate,
  Warning,
  WarningCode,
} from '../memberlist/index.ts';
export { EventStream } from '../memberlist/index.ts';
export type { JoinTarget, JoinTargetObject } from './join/join-targets.ts';
export type { JoinAttempt } from './join/join.ts';
export type { LimitUse, MemberlistStats } from './stats.ts';
export { Memberlist } from './memberlist.ts';
export type { WireName } from '../codec/index.ts';
export type { KeyStatus, RingKeyInfo, RingKeys } from './keys/keyring-api.ts';
export type { KeyRotationResult } from './keys/rotation-coordinator.ts';
export type { RotateKeyOptions } from './keys/rotate-key.ts';
export type {
  Address,
  Clock,
  ConfigProblem,
  Entropy,
  ErrorCode,
  FileLock,
  FileState,
  FileStore,
  InterfaceAddress,
  ListenOptions,
  LogFields,
  Logger,
  Memory,
  MemoryUse,
  Random,
  Resolver,
  StreamConnection,
  StreamHandlers,
  StreamLimits,
  Timer,
  Transport,
  TransportHandlers,
  WaitOptions,
} from '../runtime/index.ts';
export {
  CodecError,
  ConfigError,
  CryptoError,
  ERROR_CODES,
  GossipError,
  StateError,
  TimeoutError,
  TransportError,
} from '../runtime/index.ts';
export type { MemberProfile } from '../codec/index.ts';
