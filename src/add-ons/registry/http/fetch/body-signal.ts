import { addAbortListener, removeAbortListener } from '../../../../runtime/index.ts';
import type { ServiceRequest } from './request.ts';

/*
 * The caller's signal must still end the body after the call has returned. One signal may serve all requests of a process,
 * and a body that nobody reads never ends. So the link lasts until the body ends, or for as long as it is in memory.
 * `AbortSignal.any()` would be shorter, but beside a lasting signal it keeps about 850 bytes for each request.
 */

const keptByBody = new WeakMap<object, readonly unknown[]>();
const links = new FinalizationRegistry<readonly [AbortSignal, () => void]>(([signal, listener]) =>
  removeAbortListener(signal, listener),
);

/**
 * @param controller - that of the try, or null if the try has used the caller's signal itself
 * @returns the function to call when the body has ended, if any. Each timeout would otherwise abort a finished request
 */
export function linkBody(
  response: Response,
  { init: { signal }, input }: ServiceRequest,
  controller: AbortController | null,
): (() => void) | null {
  if (!signal || (controller === null && typeof input === 'string')) return null;
  const body: unknown = response.body;
  if (typeof body !== 'object' || body === null) return null;
  keptByBody.set(body, [input, controller]);
  if (controller === null) return null;
  const weak = new WeakRef(controller);
  const listener = (): void => weak.deref()?.abort(signal.reason);
  addAbortListener(signal, listener);
  links.register(controller, [signal, listener]);
  return () => removeAbortListener(signal, listener);
}
