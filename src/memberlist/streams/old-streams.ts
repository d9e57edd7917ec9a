import type { ErrorMessage } from '../../codec/index.ts';

/*
 * No stream comes about with a member of release 2.0 or earlier (`claims/old-members.ts`), because it speaks no Noise.
 * Each side learns why from the other's hint.
 */

/** How such a member refuses a handshake. This release never uses these words for that. */
export const HINT_OF_OLD_MEMBER = 'ERR_CODEC_MALFORMED';

/** The answer to its stream. It shows its operator the text only if the reason is `unknown`. */
export const HINT_FOR_OLD_MEMBER: ErrorMessage = {
  type: 'error',
  reason: 'unknown',
  text: 'this member runs networkdb 4.0 or later, and you 2.0 or earlier: upgrade to 3.0 first',
};
