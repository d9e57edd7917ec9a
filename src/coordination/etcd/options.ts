import type { ConfigProblem } from '../../runtime/index.ts';
import { canonicalHost, ConfigError, isLocalScope, withheld } from '../../runtime/index.ts';
import type { Logger } from '../../runtime/index.ts';
import { tlsProblem } from '../../runtime/node/http2/index.ts';
import type { ClientOptions } from './grpc/client.ts';

/** How to talk to etcd. */
export interface EtcdOptions {
  /**
   * The prefix of all keys, ending in a slash. Clusters that share an etcd need different prefixes.
   *
   * @defaultValue 'networkdb/'
   */
  readonly prefix?: string;
  /** Credentials, if etcd requires them. Over `http:` they are sent only to this machine. */
  readonly user?: string;
  /** The password of `user`. */
  readonly password?: string;
  /** PEM of the authority that signed the server's certificate. Default: those that Node trusts. */
  readonly ca?: string;
  /** The client certificate in PEM, if etcd requires one. */
  readonly cert?: string;
  /** The private key of `cert`, as PEM text. */
  readonly key?: string;
  /** Logs failures that the store retries. Without it, only `withLock()` prints warnings. */
  readonly logger?: Logger;
}

/** Validated options with defaults applied. */
export interface ResolvedOptions extends ClientOptions {
  readonly prefix: string;
}

/** @throws ConfigError with `ERR_CONFIG_INVALID`, listing every problem; it shows no credentials */
export function resolveOptions(
  urls: string | readonly string[],
  options: EtcdOptions,
): ResolvedOptions {
  const problems: ConfigProblem[] = [];
  const refuse = (path: string, value: unknown, rule: string): void => {
    problems.push({ path, value, rule });
  };
  for (const name of Object.keys(options)) {
    if (!KEYS.includes(name)) refuse(name, undefined, `one of ${KEYS.join(', ')}`);
  }
  const given = [urls].flat();
  const endpoints = given.map(parseUrl);
  for (const [at, url] of endpoints.entries()) {
    if (url === null)
      refuse(
        `url[${at}]`,
        withheld(given[at]),
        'http://host:port or https://host:port, without user, password or path',
      );
  }
  if (given.length === 0) refuse('url', undefined, 'one URL or more');
  const { prefix = 'networkdb/', user, password, ca, cert, key } = options;
  if (!/^[^]+\/$/.test(prefix)) refuse('prefix', prefix, 'text that ends with a slash');
  const plain = endpoints.filter((url) => url?.protocol === 'http:');
  const isSecret = user !== undefined || password !== undefined;
  if (isSecret && plain.some((url) => !isThisMachine(url?.hostname ?? ''))) {
    refuse(
      'url',
      plain.map((url) => url?.origin).join(),
      'https: where a password is sent to another machine',
    );
  }
  if (password !== undefined && user === undefined) refuse('user', user, 'given with a password');
  if ((cert === undefined) !== (key === undefined)) {
    refuse(cert === undefined ? 'cert' : 'key', undefined, 'given, since cert and key go together');
  }
  const hasTls = ca !== undefined || cert !== undefined;
  if (hasTls && plain.length > 0)
    refuse('url', plain.map((url) => url?.origin).join(), 'https: where certificates are given');
  const authority = tlsProblem({ ca });
  if (authority !== null) refuse('ca', withheld(ca), `a certificate in PEM: ${authority}`);
  const own = tlsProblem({ cert, key });
  if (own !== null) refuse('cert, key', withheld(cert), `a certificate and its key in PEM: ${own}`);
  if (problems.length > 0) throw new ConfigError(problems);
  const origins = endpoints.flatMap((url) => (url === null ? [] : [url.origin]));
  return { endpoints: origins, prefix, user, password, ca, cert, key };
}

/** Returns null unless the text is a bare HTTP or HTTPS origin. */
function parseUrl(text: unknown): URL | null {
  if (typeof text !== 'string' || !URL.canParse(text)) return null;
  const url = new URL(text);
  const isBare =
    url.pathname === '/' && url.search === '' && url.hash === '' && url.username === '';
  return /^https?:$/.test(url.protocol) && isBare ? url : null;
}

function isThisMachine(hostname: string): boolean {
  const host = canonicalHost(hostname);
  return host === null ? hostname === 'localhost' : isLocalScope(host) && host !== '0.0.0.0';
}

const KEYS = ['prefix', 'user', 'password', 'ca', 'cert', 'key', 'logger'];
