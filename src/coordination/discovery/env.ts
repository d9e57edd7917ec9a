import type { JoinTarget, Seeds, Seeker } from '../../cluster/index.ts';
import { ConfigError, StateError, withheld } from '../../runtime/index.ts';
import { nodeEnvironment } from '../../runtime/node/index.ts';
import { etcdSeeds } from './etcd-urls.ts';
import { srv } from './srv.ts';
import { together } from './together.ts';
import { namesSeeds, readableSeeds, splitSeeds, maySecretBeIn } from './written-seeds.ts';

/**
 * Reads addresses from an environment variable, separated by commas or whitespace.
 *
 * An entry is a host name (meaning all its addresses) or an IP address, with an optional `:port`;
 * `srv:NAME`; or `etcd:URL`. Several etcd URLs name the members of one etcd cluster. Invalid entries
 * are skipped with a warning.
 *
 * @param name - the variable, read when the node joins. If it is unset, the node starts a new cluster
 * @throws StateError with `ERR_ARGUMENT_INVALID`
 * @throws ConfigError with `ERR_CONFIG_INVALID` on join, if no entry is valid or an etcd URL is invalid
 */
export function env(name: string): Seeds {
  if (typeof (name as unknown) !== 'string' || name === '') {
    throw new StateError('ERR_ARGUMENT_INVALID', 'env needs the name of a variable', { name });
  }
  return async function* (node, signal) {
    yield* together(await sourcesIn(name, node, etcdSeeds))(node, signal);
  };
}

/** Reads text as {@link env} reads a variable. @param name - what messages call the text */
export function written(text: string, name: string): Seeds {
  return async function* (node, signal) {
    yield* together(await sourcesOf(text, name, node, etcdSeeds))(node, signal);
  };
}

/** The sources that a variable names. @throws as {@link env} does on join */
export async function sourcesIn(
  name: string,
  node: Seeker,
  fromEtcd: typeof etcdSeeds,
): Promise<readonly Seeds[]> {
  const given = nodeEnvironment(name);
  const text = namesSeeds(given) ? given : null;
  if (text === null) node.warn(`there are no seeds: set the variable ${name}, and restart`);
  return sourcesOf(text ?? '', name, node, fromEtcd);
}

async function sourcesOf(
  text: string,
  name: string,
  node: Seeker,
  fromEtcd: typeof etcdSeeds,
): Promise<readonly Seeds[]> {
  const entries = splitSeeds(text);
  const services = entries.flatMap((entry) => SERVICE.exec(entry.text)?.[1] ?? []);
  const urls = entries.flatMap((entry) => ETCD.exec(entry.text)?.[1] ?? []);
  const others = entries.filter((entry) => !SERVICE.test(entry.text) && !ETCD.test(entry.text));
  const addresses = readableSeeds(others, name, node);
  const sources = services.map((service) => srv(service));
  if (urls.length > 0) {
    const warn = (doubt: string): void => {
      node.warn(doubt);
    };
    sources.push(await fromEtcd(urls, warn));
  }
  if (addresses.length > 0 || entries.length === 0) sources.push(always(addresses));
  if (sources.length === 0) {
    const all = others.map((entry) => entry.text).join(', ');
    const value = others.some((entry) => maySecretBeIn(entry.text)) ? withheld(all) : all;
    const rule = 'host names, IP addresses, srv:NAME or etcd:http://host:port';
    throw new ConfigError([{ path: name, value, rule }]);
  }
  return sources;
}

/** One list that does not change. */
export function always(targets: readonly JoinTarget[]): Seeds {
  return async function* () {
    yield await Promise.resolve(targets);
  };
}

const SERVICE = /^srv:([^\s/:]+)$/i;
const ETCD = /^etcd:(.+)$/i;
