import type { NodeServices } from './node-services.ts';
import { TablePacing } from './peers/pacing.ts';
import type { ReplicaState } from './replica.ts';
import { Replica } from './replica.ts';

/** All the services and state that the components of the table layer share. Only the engine holds the whole context. */
export interface TableContext extends NodeServices, ReplicaState {
  /** Makes the changes that touch several parts of the replica's state. */
  readonly replica: Replica;
  readonly pacer: TablePacing;
}

/** The fields of the context that one component uses. */
export type Uses<Name extends keyof TableContext> = Pick<TableContext, Name>;

/** Creates an empty replica, and combines it with the node's services into a context. */
export function tableContext(services: NodeServices): TableContext {
  const replica = new Replica(services);
  const {
    store,
    attachments,
    nodes,
    countdown,
    versionVectors,
    networkClock,
    tableClock,
    watches,
  } = replica;
  const { clock, options } = services;
  const pacer = new TablePacing(clock, options.maxBytesPerSecond);
  return {
    ...services,
    store,
    attachments,
    nodes,
    countdown,
    expiry: replica.expiry,
    versionVectors,
    networkClock,
    tableClock,
    watches,
    replica,
    pacer,
  };
}
