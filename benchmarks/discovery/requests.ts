/* The requests that gateways send during an event, to real and to simulated backends. */

export const GATEWAYS = 2;
/** What each backend gets from all gateways together. */
export const REQUESTS_PER_SECOND = 10;
/** How long a backend works on a request. */
export const WORK_MS = 10;
/** A request without an answer fails after this time. No request is sent again. */
export const TIMEOUT_MS = 1_000;

export interface Tally {
  sent: number;
  failed: number;
  /** How many of the failed ones got no answer in time. A machine that is short of processor time causes those too. */
  timedOut: number;
}
