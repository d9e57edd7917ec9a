import type { Address } from '../../runtime/index.ts';

/** Where this node runs, and whether its name is its own. */
export interface Identity {
  /** The address that this node advertises now. */
  address(): Address;
  /** Whether a member that advertises this host runs on this node's machine. */
  isThisMachine(host: string): boolean;
  /**
   * The start id of the process that this node lists under a name, which may be its own, as a uint32. It is 0 if the
   * name is not listed, and on the memberlist wire.
   */
  processOf(member: string): number;
  /** The other process that the cluster lists under this node's name, or null. */
  nameHolder(): Address | null;
  /**
   * Calls back once it is known whether the process that `nameHolder()` returns still runs. If there is no such
   * process, it calls back at once.
   */
  afterNameCheck(done: () => void): void;
}
