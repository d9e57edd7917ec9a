import { get } from 'node:http';

/**
 * Makes a health check that passes on a status of 2xx, and prints each change of its result.
 *
 * @param {string} url
 * @returns {(context: { signal: AbortSignal }) => Promise<boolean>}
 */
export function httpCheck(url) {
  let printed = '';
  return async ({ signal }) => {
    const problem = await problemOf(url, signal);
    const line = problem === null ? `${url} passes` : `${url} fails: ${problem}`;
    if (line !== printed) console.error(line);
    printed = line;
    return problem === null;
  };
}

/**
 * Each check has its own connection, because one that stays open would block a server with a single thread.
 *
 * @param {string} url
 * @param {AbortSignal} signal
 * @returns {Promise<string | null>}
 */
function problemOf(url, signal) {
  return new Promise((resolve) => {
    /** @param {Error} error */
    const fail = (error) => resolve(signal.aborted ? 'no answer' : error.message);
    get(url, { agent: false, signal }, (response) => {
      const { statusCode = 0 } = response;
      const problem = statusCode >= 200 && statusCode < 300 ? null : `status ${statusCode}`;
      response.on('error', fail).on('end', () => resolve(problem));
      response.resume();
    }).on('error', fail);
  });
}
