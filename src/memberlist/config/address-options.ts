import type { Validator } from '../../runtime/index.ts';
import {
  canonicalHost,
  isLinkLocalV6,
  isReachableHost,
  LINK_LOCAL_PROBLEM,
} from '../../runtime/index.ts';
import type { MemberlistOptions } from './options.ts';

/** Validates the bind address, the advertise address and their combination. */
export function checkAddresses(
  { bindAddress, advertiseAddress }: MemberlistOptions,
  validator: Validator,
): void {
  const isBind = checkHost('bindAddress', bindAddress, 'an IP address', validator);
  const rule = 'an IP address that others can send to';
  const isAdvertise =
    checkHost('advertiseAddress', advertiseAddress, rule, validator) &&
    validator.check(
      isReachableHost(canonicalHost(advertiseAddress ?? '') ?? LOOPBACK),
      'advertiseAddress',
      advertiseAddress,
      rule,
    );
  if (!isBind || !isAdvertise || bindAddress === undefined || advertiseAddress === undefined)
    return;
  const heard = canonicalHost(bindAddress) ?? '';
  const family = heard.includes(':') ? 'IPv6' : 'IPv4';
  const isHeard = heard === '::' || isV6(advertiseAddress) === isV6(heard);
  const familyRule = `an ${family} address, as bindAddress is one; bindAddress '::' listens on both`;
  validator.check(isHeard, 'advertiseAddress', advertiseAddress, familyRule);
}

function checkHost(path: string, host: unknown, rule: string, validator: Validator): boolean {
  if (host === undefined) return true;
  const isText = typeof host === 'string';
  if (isText && isLinkLocalV6(host)) {
    return validator.check(false, path, host, `${rule}: ${LINK_LOCAL_PROBLEM}`);
  }
  return validator.check(isText && canonicalHost(host) !== null, path, host, rule);
}

function isV6(host: string): boolean {
  return canonicalHost(host)?.includes(':') === true;
}

const LOOPBACK = '127.0.0.1';
