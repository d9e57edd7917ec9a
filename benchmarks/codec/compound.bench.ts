import { encodeCompound, splitCompound } from '../../src/codec/index.ts';
import {
  decodeGoPacketMessage,
  encodeGoPacketMessage,
} from '../../src/codec/memberlist-wire/messages.ts';
import type { AnyBench } from '../framework/bench.ts';
import { benchOf, check, checkSame } from '../framework/bench.ts';
import { nanosPer } from '../framework/timing.ts';
import { aliveOf } from '../framework/workload.ts';

/** A compound of `count` alive messages on the memberlist wire. */
export function compoundOf(count: number): Uint8Array {
  const messages = Array.from({ length: count }, (_, at) => encodeGoPacketMessage(aliveOf(at, 32)));
  return encodeCompound(messages);
}

/** Splits and decodes a compound of alive messages. */
export const compound: AnyBench = benchOf({
  name: 'compound',
  subject: { split: splitCompound, decode: decodeGoPacketMessage },
  play({ split, decode }, { size, budgetMs }) {
    const wire = compoundOf(size);
    check(split(wire).lostParts === 0, 'lost parts');
    const read = () => split(wire).parts.map((part) => decode(part));
    const messages = read();
    check(messages.length === size, 'number of messages');
    for (const [at, message] of messages.entries()) {
      checkSame(message, aliveOf(at, 32), `message ${at}`);
    }
    return { 'split-decode': nanosPer(budgetMs, read) };
  },
});
