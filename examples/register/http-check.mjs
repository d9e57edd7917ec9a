import { get } from 'node:http';

/** @typedef {{ ok: boolean, status?: number, error?: Error }} Result - `networkdb events` shows why it failed */

/**
 * Makes a health check that passes on a status of 2xx, and prints each change of its result.
 *
 * @param {string} url
 * @returns {(context: { signal: AbortSignal }) => Promise<Result>}
 */
export function httpCheck(url) {
  let printed = '';
  return async ({ signal }) => {
    const result = await resultOf(url, signal);
    const problem = signal.aborted
      ? 'no answer'
      : (result.error?.message ?? `status ${result.status}`);
    const line = result.ok ? `${url} passes` : `${url} fails: ${problem}`;
    if (line !== printed) console.error(line);
    printed = line;
    return result;
  };
}

/**
 * Each check has its own connection, because one that stays open would block a server with a single thread.
 *
 * @param {string} url
 * @param {AbortSignal} signal
 * @returns {Promise<Result>}
 */
function resultOf(url, signal) {
  return new Promise((resolve) => {
    /** @param {Error} error */
    const fail = (error) => resolve({ ok: false, error });
    get(url, { agent: false, signal }, (response) => {
      const { statusCode = 0 } = response;
      const ok = statusCode >= 200 && statusCode < 300;
      response.on('error', fail).on('end', () => resolve({ ok, status: statusCode }));
      response.resume();
    }).on('error', fail);
  });
}
