import type { KeptTableEvent } from '../../src/codec/index.ts';
import {
  asKeyspace,
  decodeGossip,
  encodeTableEventMessage,
  keepBytes,
  TableEventReader,
} from '../../src/codec/index.ts';
import { PLAIN } from '../../testkit/plain-write.ts';
import type { AnyBench } from '../framework/bench.ts';
import { benchOf, check, checkSame } from '../framework/bench.ts';
import { nanosPer } from '../framework/timing.ts';
import { eventOf, nodeName } from '../framework/workload.ts';

const reader = new TableEventReader();

/** Encodes and decodes one table event with its header. */
export const tableEvent: AnyBench = benchOf({
  name: 'table-event',
  subject: {
    encode: (event: KeptTableEvent) => encodeTableEventMessage(event),
    decode: (wire: Uint8Array) => {
      const { data } = decodeGossip(wire);
      return reader.read(data, 0, data.length).toEvent();
    },
  },
  play({ encode, decode }, { budgetMs }) {
    const { network, ...event } = eventOf(7, nodeName(1));
    const kept = { ...PLAIN, ...event, keyspace: asKeyspace(network) };
    const wire = encode(kept);
    checkSame(
      decode(wire),
      { ...kept, value: keepBytes(event.value), isDeleted: false },
      'table event',
    );
    check(wire.length === WIRE_BYTES, 'size of a table event');
    return {
      bytes: wire.length,
      encode: nanosPer(budgetMs, () => encode(kept)),
      decode: nanosPer(budgetMs, () => decode(wire)),
    };
  },
});

const WIRE_BYTES = 235;
