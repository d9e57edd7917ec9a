import { StateError } from '../errors.ts';

/**
 * Refuses the first argument of an add-on unless it is a network. It looks at the shape and not at the class, because
 * the network may come from another copy of this library.
 *
 * @param what - the name of the call, for the error message
 * @throws StateError with `ERR_ARGUMENT_INVALID`
 */
export function checkNetwork(what: string, network: unknown): void {
  if (hasMethod(network, 'table')) return;
  const text = `${what}: the first argument must be a network, ${adviceFor(network)}`;
  throw new StateError('ERR_ARGUMENT_INVALID', text, { argument: 'network' });
}

function adviceFor(given: unknown): string {
  if (hasMethod(given, 'joinNetwork')) return 'not the node; pass await db.joinNetwork(name)';
  if (hasMethod(given, 'then')) return 'not a promise; await it first';
  return 'such as the field network of await joinCluster(), or await db.joinNetwork(name)';
}

function hasMethod(value: unknown, name: string): boolean {
  return typeof (value as Record<string, unknown> | null | undefined)?.[name] === 'function';
}
