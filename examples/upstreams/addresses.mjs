import { isIP } from 'node:net';

import { NOWHERE } from './formats.mjs';

/**
 * Gives the `IP:PORT` of an HTTP URL, or null. Nothing else may get into the file: other text could be a directive, and
 * one host name that does not resolve makes a proxy refuse the whole file.
 *
 * @param {unknown} url
 * @returns {string | null}
 */
export function addressOf(url) {
  if (typeof url !== 'string' || !URL.canParse(url)) return null;
  const { protocol, hostname, port } = new URL(url);
  const ip = hostname.replace(/^\[|\]$/g, '');
  const isReachable = isIP(ip) !== 0 && ip !== '0.0.0.0' && ip !== '::' && port !== '0';
  return protocol === 'http:' && isReachable ? `${hostname}:${port || 80}` : null;
}

/**
 * Reads a service's addresses from the file of an earlier run.
 *
 * @param {string} text
 * @param {import('./formats.mjs').Format} format
 * @param {string} service
 * @returns {string[]}
 */
export function addressesIn(text, format, service) {
  const sections = [...text.replace(/#.*/g, '').matchAll(format.section)];
  const section = sections.find(([, name]) => name === service)?.[2] ?? '';
  return (section.match(/(?<=[\s"/])(?:[\d.]+|\[[\da-f:]+\]):\d+/g) ?? [])
    .flatMap((address) => addressOf(`http://${address}`) ?? [])
    .filter((address) => address !== NOWHERE);
}
