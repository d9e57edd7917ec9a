import { inflateMessage } from '../../src/codec/memberlist-wire/compressed-message.ts';
import { compressMessage } from '../../testkit/peers/compress.ts';
import type { AnyBench } from '../framework/bench.ts';
import { benchOf, checkSame } from '../framework/bench.ts';
import { nanosPer } from '../framework/timing.ts';
import { compoundOf } from './compound.bench.ts';

const MAX_BYTES = 65_536;

/** Compresses and expands a compound of `size` alive messages, as the memberlist wire does. */
export const lzw: AnyBench = benchOf({
  name: 'lzw',
  subject: {
    compress: compressMessage,
    expand: (bytes: Uint8Array) => inflateMessage(bytes, MAX_BYTES),
  },
  play({ compress, expand }, { size, budgetMs }) {
    const message = compoundOf(size);
    const packed = compress(message);
    checkSame(expand(packed), message, 'expanded message');
    return {
      bytes: packed.length,
      compress: nanosPer(budgetMs, () => compress(message)),
      expand: nanosPer(budgetMs, () => expand(packed)),
    };
  },
});
