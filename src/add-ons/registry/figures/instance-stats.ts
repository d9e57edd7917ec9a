/** What this member's calls have shown of one instance in about the last minute. Each retry and hedge counts as a call. */
export interface InstanceStats {
  /** The name of the instance's member. */
  readonly member: string;
  /** The calls that have ended, except those that the caller has cancelled. */
  readonly calls: number;
  /** How many of them failed by an error, a timeout, a broken body or a status of 429 or 5xx, unless a client caused that. */
  readonly failures: number;
  /** The calls that wait for an answer now, or whose answer is still being read. */
  readonly inFlight: number;
  /** The median time until the answer began, to within 5 %. Null without calls. */
  readonly p50Ms: number | null;
  /** The 99th percentile of that time. Null without calls. */
  readonly p99Ms: number | null;
}
