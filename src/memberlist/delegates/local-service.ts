/**
 * What `joinCluster()` tells the membership layer about the service that this process is a replica of.
 * `cluster/join/local-processes.ts` uses it to decide which other processes on this host a start waits for.
 */
export interface LocalService {
  readonly name: string;
  readonly hasSeeds: boolean;
  /**
   * Whether the start also waits for local processes that do not show their service, because one may be a replica that
   * cannot show it.
   */
  readonly awaitsAnonymous: boolean;
}
