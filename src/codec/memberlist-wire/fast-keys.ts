import { VERSION_BYTES } from '../common/field-checks.ts';

/*
 * Nearly all claims, pings and acks on the memberlist wire share one layout: keys in Go's order, short ASCII
 * names, and Go's encoding of lengths and numbers. `fast-encode.ts` and `fast-decode.ts` handle it directly.
 * Everything else falls back to the general code in `packet-messages.ts`, which makes all rejections.
 * `test/codec/memberlist-wire/fast-messages.test.ts` checks that both paths agree. Measured by `swim-memberlist` and
 * `compound` in benchmarks/.
 *
 *   alive      86 Addr Incarnation Meta Node Port Vsn
 *   accusation 83 From Incarnation Node                        suspect and dead
 *   ping       82 Node SeqNo, or 85 Node SeqNo SourceAddr SourceNode SourcePort
 *   ack        82 Payload SeqNo
 *
 * This file holds the encoded keys and the fixed bytes around them.
 */

/** Longest name on the fast path. */
export const MAX_FAST_NAME = 127;
/** Largest metadata or payload on the fast path. */
export const MAX_FAST_BYTES = 512;

/** Builds a byte constant. Numbers become raw bytes and strings become map keys. */
function constant(...parts: readonly (number | string)[]): Uint8Array {
  return Uint8Array.from(
    parts.flatMap((part) =>
      typeof part === 'number'
        ? part
        : [0xa0 + part.length, ...Array.from(part, (letter) => letter.charCodeAt(0))],
    ),
  );
}

export const ALIVE_ADDRESS: Uint8Array = constant(0x86, 'Addr');
export const ACCUSATION_FROM: Uint8Array = constant(0x83, 'From');
export const BARE_PING_NODE: Uint8Array = constant(0x82, 'Node');
export const PING_NODE: Uint8Array = constant(0x85, 'Node');
export const ACK_PAYLOAD: Uint8Array = constant(0x82, 'Payload');
export const INCARNATION: Uint8Array = constant('Incarnation');
export const METADATA: Uint8Array = constant('Meta');
export const NODE: Uint8Array = constant('Node');
export const PORT: Uint8Array = constant('Port');
export const SEQ: Uint8Array = constant('SeqNo');
export const SOURCE_ADDRESS: Uint8Array = constant('SourceAddr');
export const SOURCE_NODE: Uint8Array = constant('SourceNode');
export const SOURCE_PORT: Uint8Array = constant('SourcePort');
/** The key and the length of the version vector. */
export const VERSIONS: Uint8Array = constant('Vsn', 0xa0 + VERSION_BYTES);
