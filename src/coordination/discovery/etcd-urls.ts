import type { Etcd, HeartbeatOptions } from '../etcd/index.ts';
import type { Seeds } from '../../cluster/index.ts';
import { ConfigError, withheld } from '../../runtime/index.ts';
import { readText } from './file.ts';

/*
 * Configures etcd from a URL alone, for environment variables and the command line:
 *
 *     etcd:https://user:password@etcd.internal:2379/shop?discovery.heartbeat=10&kv.cacertfile=/run/secrets/ca.pem
 *
 * The path is the key prefix. The options match those of the Docker daemon.
 */

/** Returns seeds from an etcd cluster, given its members' URLs. @throws as {@link openEtcd} */
export async function etcdSeeds(
  urls: readonly string[],
  onDoubt: (doubt: string) => void,
): Promise<Seeds> {
  const { store, heartbeat } = await openEtcd(urls, onDoubt);
  return store.seeds(heartbeat);
}

/**
 * Returns the store and heartbeat options that the URLs describe.
 *
 * @param onDoubt - called if the key file is world-readable
 * @throws ConfigError with `ERR_CONFIG_INVALID`; TransportError with `ERR_FILE`
 */
export async function openEtcd(
  urls: readonly string[],
  onDoubt: (doubt: string) => void,
): Promise<{ readonly store: Etcd; readonly heartbeat: HeartbeatOptions }> {
  const { etcd, parseDiscoveryOptions } = await import('../etcd/index.ts');
  const parsed = urls.map(parseUrl);
  const [first] = parsed;
  if (first === null || first === undefined || parsed.includes(null)) {
    const value = withheld(urls[parsed.indexOf(null)]);
    const rule = 'etcd:http://host:port, with each / ? # of a password written as %2F %3F %23';
    throw new ConfigError([{ path: 'etcd', value, rule }]);
  }
  const options = new Map(parsed.flatMap((url) => [...(url === null ? [] : queryOf(url))]));
  const unknown = [...options.keys()].filter((key) => !/^discovery\./.test(key) && !(key in FILES));
  if (unknown.length > 0) {
    const known = `options discovery.heartbeat, discovery.ttl, ${Object.keys(FILES).join(', ')}`;
    const rule = `etcd:http://host:port, with the ${known}`;
    throw new ConfigError([{ path: 'etcd', value: unknown.join(', '), rule }]);
  }
  const files = Object.entries(FILES).filter(([key]) => options.has(key));
  const texts = files.map(async ([key, name]) => {
    const isSecret = name === 'key';
    return [name, await readText(options.get(key) ?? '', isSecret ? onDoubt : undefined)];
  });
  const path = decoded(first.pathname).replace(/^\/+|\/+$/g, '');
  const store = etcd(
    parsed.flatMap((url) => (url === null ? [] : [url.origin])),
    {
      ...(path === '' ? {} : { prefix: `${path}/` }),
      ...(first.username === '' ? {} : { user: decoded(first.username) }),
      ...(first.password === '' ? {} : { password: decoded(first.password) }),
      ...(Object.fromEntries(await Promise.all(texts)) as object),
    },
  );
  return { store, heartbeat: parseDiscoveryOptions(Object.fromEntries(options)) };
}

/** Returns null unless the URL is HTTP or HTTPS. `etcd:2379` would otherwise parse as a URL. */
function parseUrl(text: string): URL | null {
  if (!/^https?:/i.test(text) || !URL.canParse(text)) return null;
  const url = new URL(text);
  // `https://root:12/34@etcd:2379` parses too, with the start of its password as the port.
  const rest = url.search.replace(/[?&]kv\.\w+=[^&]*/g, '') + url.hash;
  const isMisread = rest.includes('@') || /@([^/]*[.:]|localhost)/.test(url.pathname);
  return isMisread ? null : url;
}

/** @throws ConfigError for an unescaped `%`. The error hides the text, which may be a password */
function decoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    const rule = 'a URL in which each % of a password, path or option is written as %25';
    throw new ConfigError([{ path: 'etcd', value: withheld(text), rule }]);
  }
}

/** Parses the query but keeps `+` literal, because a number of seconds may start with it. */
function queryOf({ search }: URL): readonly (readonly [string, string])[] {
  const pairs = search
    .slice(1)
    .split('&')
    .filter((pair) => pair !== '');
  return pairs.map((pair) => {
    const [key = '', ...value] = pair.split('=').map(decoded);
    return [key, value.join('=')];
  });
}

const FILES: Readonly<Record<string, string>> = {
  'kv.cacertfile': 'ca',
  'kv.certfile': 'cert',
  'kv.keyfile': 'key',
};
