/*
 * `@kubernetes/client-node` has no timeout, so a request that gets no answer keeps its socket, and with it the process.
 * From version 1.4 on, a middleware can give the request a signal. Versions 1.1 to 1.3 run the middleware but have no
 * signal, and 1.0 throws before it sends anything if a call has options.
 */

/** A call of the client, with its last argument left open. */
export type Call = (options?: object) => Promise<object>;

/** Makes the call, and has the client cancel its request when the signal aborts. */
export async function cancellable(call: Call, signal: AbortSignal): Promise<object> {
  const progress = { isSent: false };
  const middleware = {
    pre: (request: { setSignal?(signal: AbortSignal): void }) => {
      progress.isSent = true;
      request.setSignal?.(signal);
      return observable(request);
    },
    post: observable,
  };
  try {
    return await call({ middleware: [middleware], middlewareMergeStrategy: 'append' });
  } catch (error) {
    if (progress.isSent || !(error instanceof TypeError)) throw error;
    return call();
  }
}

/** All that the client uses of a middleware's result. */
function observable<T>(value: T): { toPromise(): Promise<T> } {
  return { toPromise: () => Promise.resolve(value) };
}
