import type { TableCodec } from '../../networkdb/index.ts';
import { freezeDeeply, isBytes, refusePromise, StateError } from '../../runtime/index.ts';
import type { Target } from './calls/balancer.ts';
import type { Instance } from './instances.ts';
import type { Service } from './service.ts';

/*
 * Each value is decoded once, and each list is built once. The caches belong to the codec and not to the handle, because
 * a program may open a handle for each request.
 */

/** An instance's value, and its URL once `fetch()` has asked for that. */
interface Decoded<T> extends Target<T> {
  /** Holds no element if the URL is unusable. */
  urls?: readonly string[];
}

/** A list of instances, as one codec reads it. */
export interface Listing<T> {
  /** The array and its values are frozen. */
  readonly values: readonly T[];
  readonly targets: readonly Decoded<T>[];
  urls?: readonly Target<string>[];
}

interface Cache<T> {
  /** Holds no element for an unreadable value. */
  readonly decoded: WeakMap<Instance['bytes'], readonly Decoded<T>[]>;
  readonly listings: WeakMap<readonly Instance[], Listing<T>>;
}

const caches = new WeakMap<TableCodec<unknown>, Cache<unknown>>();

/** Reads a service's list. An instance that the codec cannot decode is left out, and raises `WARN_USAGE`. */
export function listingOf<T>(
  service: Service,
  codec: TableCodec<T>,
  failOpen: boolean,
): Listing<T> {
  const listed = service.read(failOpen);
  let cache = caches.get(codec) as Cache<T> | undefined;
  if (cache === undefined)
    caches.set(codec, (cache = { decoded: new WeakMap(), listings: new WeakMap() }));
  const { decoded, listings } = cache;
  let listing = listings.get(listed);
  if (listing === undefined) {
    const targets = listed.flatMap((instance) => {
      const known: readonly Omit<Decoded<T>, 'instance'>[] =
        decoded.get(instance.bytes) ?? decode(service, codec, instance).map((value) => ({ value }));
      const target = known.map((it) => ({ ...it, instance }));
      decoded.set(instance.bytes, target);
      return target;
    });
    listing = { targets, values: Object.freeze(targets.map(({ value }) => value)) };
    listings.set(listed, listing);
  }
  return listing;
}

/** The instances' URLs, without a final slash. An instance without a usable one is left out, and raises `WARN_USAGE`. */
export function urlsOf(service: Service, listing: Listing<unknown>): readonly Target<string>[] {
  return (listing.urls ??= listing.targets.flatMap((it) =>
    (it.urls ??= readUrl(service, it)).map((value) => ({ instance: it.instance, value })),
  ));
}

function readUrl({ name, node }: Service, { instance, value }: Target<unknown>): string[] {
  const { url: given } = Object(value) as { url?: unknown };
  const url = given instanceof URL ? given.href : given;
  if (typeof url === 'string' && /^https?:\/\//i.test(url) && URL.canParse(url)) {
    const { href, origin, pathname } = new URL(url);
    if (href === origin + pathname) return [href.replace(/\/$/, '')];
  }
  const text = `registry: fetch() leaves out an instance of ${name}, because its value needs a url such as http://10.0.0.5:3000, without a password or a query`;
  node.warnOfUsage(text, { service: name, member: instance.member });
  return [];
}

function decode<T>({ name, node }: Service, codec: TableCodec<T>, instance: Instance): T[] {
  try {
    return [freezeDeeply(refusePromise('decode', codec.decode(instance.bytes.slice())))];
  } catch (error) {
    const text = `registry: an instance of ${name} is left out, because the codec cannot decode its value`;
    node.warnOfUsage(text, { service: name, member: instance.member, error });
    return [];
  }
}

/** Encodes a value into bytes of its own. @throws StateError `ERR_TABLE_CODEC` */
export function encode<T>(codec: TableCodec<T>, value: T): Uint8Array {
  try {
    const bytes: unknown = refusePromise('encode', codec.encode(value));
    if (isBytes(bytes)) return new Uint8Array(bytes);
    throw new TypeError("a codec's encode must return a Uint8Array");
  } catch (cause) {
    if (cause instanceof StateError && cause.code === 'ERR_TABLE_CODEC') throw cause;
    throw new StateError('ERR_TABLE_CODEC', 'register: the codec could not encode the value', {
      cause,
    });
  }
}
