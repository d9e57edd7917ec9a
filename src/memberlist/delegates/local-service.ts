/** What `joinCluster()` knows of its process. */
export interface LocalService {
  readonly name: string;
  readonly hasSeeds: boolean;
  /**
   * Whether the start also waits for local processes that do not show their service, because one may be a replica that
   * runs an earlier release.
   */
  readonly awaitsAnonymous: boolean;
}
