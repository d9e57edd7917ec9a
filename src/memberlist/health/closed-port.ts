import type { GossipError } from '../../runtime/index.ts';

/**
 * Whether a failed request shows that the member is not there. A proxy in front of an ended process accepts the
 * connection and closes it without a byte, and so does a member that has taken over the address.
 */
export function isClosedPort({ code, fields }: GossipError): boolean {
  if (code === 'ERR_DIAL_FAILED') return fields['reason'] === 'refused';
  return fields['isEmpty'] === true && fields['reason'] !== 'idle';
}
