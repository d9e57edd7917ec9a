import type { NodeServices } from './node-services.ts';
import { TablePacing } from './peers/pacing.ts';
import type { ReplicaState } from './replica.ts';
import { Replica } from './replica.ts';

/** Everything that a part of the table layer can ask for. Only the engine holds all of it. */
export interface TableContext extends NodeServices, ReplicaState {
  /** Makes the changes that touch several parts of the replica's state. */
  readonly replica: Replica;
  readonly pacer: TablePacing;
}

/** The members of the context that a part uses. */
export type Uses<Name extends keyof TableContext> = Pick<TableContext, Name>;

/** Creates an empty replica, and puts it beside the node's services. */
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
