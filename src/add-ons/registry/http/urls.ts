import { isLoopbackName } from '../../../runtime/index.ts';
import type { Target } from '../calls/work.ts';
import type { Service } from '../service.ts';
import type { Decoded, Listing } from '../values.ts';

/** An instance that HTTP requests can reach. */
export interface UrlTarget<Value = unknown> extends Target<Value> {
  /** Without a final slash. */
  readonly url: string;
}

/** The instances with their URLs. An instance without a usable one is left out, and raises `WARN_USAGE`. */
export function urlsOf<T>(service: Service, listing: Listing<T>): readonly UrlTarget<T>[] {
  return (listing.urls ??= listing.targets.flatMap((it) =>
    (it.urls ??= readUrl(service, it)).map((url) => ({
      instance: it.instance,
      value: it.value,
      url,
    })),
  ));
}

function readUrl(service: Service, { instance, value }: Decoded<unknown>): string[] {
  const { name, node } = service;
  const { url: given } = Object(value) as { url?: unknown };
  const url = given instanceof URL ? given.href : given;
  if (typeof url === 'string' && /^https?:\/\//i.test(url) && URL.canParse(url)) {
    const { href, origin, pathname, hostname } = new URL(url);
    if (href === origin + pathname) {
      if (isLoopbackName(hostname)) warnOfLoopback(service, instance.member, origin);
      return [href.replace(/\/$/, '')];
    }
  }
  const text = `registry: fetch() leaves out an instance of ${name}, because its value needs a url such as http://10.0.0.5:3000, without a password or a query`;
  node.warnOfUsage(text, { service: name, member: instance.member });
  return [];
}

const warnedOfLoopback = new WeakSet<Service>();

/**
 * Warns once for each service if a member on another host has registered a loopback URL. Each caller may have a sidecar
 * on that port, so the instance still gets calls, and the warning leaves the verdict of `networkdb status` as it is.
 */
function warnOfLoopback(service: Service, member: string, origin: string): void {
  const { name, node } = service;
  if (warnedOfLoopback.has(service) || !node.isOnAnotherHost(member)) return;
  warnedOfLoopback.add(service);
  const text = `registry: an instance of ${name} on another host has registered a loopback URL, so its calls go to this machine instead. Unless a sidecar listens there, register the url that listen() of networkdb/http returns`;
  node.warnOfUsage(text, { service: name, member, origin }, true);
}
