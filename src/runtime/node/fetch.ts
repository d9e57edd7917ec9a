/** The global `fetch` as it is now, so that a test or a tracer may replace it at any time. */
export function nodeFetch(url: string, init: RequestInit): Promise<Response> {
  return fetch(url, init);
}
