import type { TableCodec } from '../../networkdb/index.ts';
import { freezeDeeply, isBytes, refusePromise, StateError } from '../../runtime/index.ts';
import type { Instance } from './instances.ts';
import type { Service } from './service.ts';

/*
 * Each value is decoded once, and each list is built once. The caches belong to the codec and not to the handle, because
 * a program may open a handle for each request.
 */

interface Cache {
  /** Holds no element for an unreadable value. */
  readonly values: WeakMap<Instance, readonly unknown[]>;
  readonly lists: WeakMap<readonly Instance[], readonly unknown[]>;
}

const caches = new WeakMap<TableCodec<unknown>, Cache>();

/** The frozen values of the listed instances. One that the codec cannot decode is left out, and raises `WARN_USAGE`. */
export function listedValues<T>(service: Service, codec: TableCodec<T>): readonly T[] {
  const { listed } = service.instances;
  let cache = caches.get(codec);
  if (cache === undefined)
    caches.set(codec, (cache = { values: new WeakMap(), lists: new WeakMap() }));
  const { lists, values } = cache;
  let list = lists.get(listed);
  if (list === undefined) {
    const read = (instance: Instance): readonly unknown[] => {
      const value = values.get(instance) ?? decode(service, codec, instance);
      values.set(instance, value);
      return value;
    };
    lists.set(listed, (list = Object.freeze(listed.flatMap(read))));
  }
  return list as readonly T[];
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
