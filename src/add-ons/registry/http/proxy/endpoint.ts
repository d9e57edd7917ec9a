import type { Origin } from '../../../../runtime/node/proxy/index.ts';
import { originOf } from '../../../../runtime/node/proxy/index.ts';
import type { UrlTarget } from '../urls.ts';

/** An instance, with the parts of its `url`. */
export interface Endpoint {
  readonly member: string;
  readonly url: string;
  readonly origin: Origin;
  /** The URL's path, without a final slash. */
  readonly prefix: string;
}

const endpoints = new WeakMap<UrlTarget, Endpoint>();

/** Parses the URL of a target, once. */
export function endpointOf(target: UrlTarget): Endpoint {
  let endpoint = endpoints.get(target);
  if (endpoint === undefined) {
    const url = new URL(target.url);
    const prefix = url.pathname.replace(/\/$/, '');
    endpoint = { member: target.instance.member, url: target.url, origin: originOf(url), prefix };
    endpoints.set(target, endpoint);
  }
  return endpoint;
}
