import type { KeptTableEvent } from '../../src/codec/index.ts';
import { asKeyspace, decodeGossip, encodeTableEventMessage } from '../../src/codec/index.ts';
import { decodeTableEvent } from '../../testkit/peers/messages.ts';
import { PLAIN } from '../../testkit/plain-write.ts';
import type { AnyBench } from '../framework/bench.ts';
import { benchOf, check, checkSame } from '../framework/bench.ts';
import { nanosPer } from '../framework/timing.ts';
import { eventOf, nodeName } from '../framework/workload.ts';

/** Encodes and decodes one table event with its header. */
export const tableEvent: AnyBench = benchOf({
  name: 'table-event',
  subject: {
    encode: (event: KeptTableEvent) => encodeTableEventMessage(event),
    decode: (wire: Uint8Array) => decodeTableEvent(decodeGossip(wire).data),
  },
  play({ encode, decode }, { budgetMs }) {
    const event = eventOf(7, nodeName(1));
    const kept = { ...PLAIN, ...event, keyspace: asKeyspace(event.network) };
    const wire = encode(kept);
    checkSame(decode(wire), event, 'table event');
    check(wire.length === WIRE_BYTES, 'size of a table event');
    return {
      bytes: wire.length,
      encode: nanosPer(budgetMs, () => encode(kept)),
      decode: nanosPer(budgetMs, () => decode(wire)),
    };
  },
});

const WIRE_BYTES = 235;
