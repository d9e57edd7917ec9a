/**
 * Runs whole clusters in a test, on virtual time and under network faults.
 *
 * @module
 */

export { CheckError } from './checkers/checker.ts';
export { ClockView } from './time/clock-view.ts';
export { VirtualClock } from './time/clock.ts';
export { seededEntropy } from './entropy.ts';
export type { MemoryFilesOptions } from './files.ts';
export { MemoryFiles } from './files.ts';
export type { CutMode, LinkSettings, Traffic } from './network/paths.ts';
export { MemoryNames, MemoryResolver } from './network/names.ts';
export type { CutDirection } from './arguments.ts';
export type { MemoryNetworkOptions } from './network/network.ts';
export type { DialFilter, PacketFilter, PacketObserver } from './network/fabric.ts';
export { MemoryNetwork } from './network/network.ts';
export type { MemoryRuntime, MemoryRuntimeOptions } from './runtime.ts';
export { createMemoryRuntime } from './runtime.ts';
export type { MemoryTransportOptions } from './network/transport.ts';
export { MemoryTransport } from './network/transport.ts';
export type { ProcessParts } from './process.ts';
export { SimNode, SimProcess } from './process.ts';
export type { SimulateOptions, SimulationResult } from './simulate.ts';
export { simulate } from './simulate.ts';
export type { TraceDifference, TraceFilter, TraceKind, TraceLine, TraceOptions } from './trace.ts';
export { compareTraces, Trace } from './trace.ts';
export type { SpawnOptions, StartOptions } from './spawn-options.ts';
export type { Place, UntilOptions, WorldOptions } from './places.ts';
export { World } from './world.ts';
