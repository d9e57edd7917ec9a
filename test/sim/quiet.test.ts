import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { QuietInput, QuietOutcome } from '../../sim/experiments/quiet/play.ts';
import { playQuiet } from '../../sim/experiments/quiet/play.ts';
import { quiet } from '../../sim/experiments/quiet/index.ts';
import { entryBytes } from '../../sim/tables/entries.ts';
import { quietReport } from '../../sim/experiments/quiet/report.ts';
import { slow } from '../support/slow.ts';

const cluster = async (wire: QuietInput['wire']): Promise<QuietOutcome> =>
  playQuiet({ wire, nodes: 3, entries: 60, seed: 1, seconds: 30 });

slow('no table is sent while nothing changes, whatever the wire', async () => {
  for (const wire of ['memberlist', 'protobuf'] as const) {
    const { traffic, syncBytes } = await cluster(wire);
    assert.equal(syncBytes, 0);
    assert.deepEqual(traffic.streams, { exchange: 3, tables: 0, probe: 0 });
  }
});

test('an idle node sends only one ping and one ack a second, plus push/pulls', async () => {
  const { traffic } = await cluster('protobuf');
  const { packets, packetBytes, streams } = traffic;
  // The first probe of a node may fall just outside.
  assert.ok(packets.probe >= 2 * 3 * 29 && packets.probe <= 2 * 3 * 31, `${packets.probe}`);
  assert.equal(packets.members + packets.networks + packets.tables + packets.other, 0);
  assert.ok(packetBytes.probe / packets.probe > 10 && packetBytes.probe / packets.probe < 60);
  assert.deepEqual(streams, { exchange: 3, tables: 0, probe: 0 });
  assert.ok(traffic.streamBytes.exchange > 0);
});

test("table traffic is compared with Go's rule", () => {
  const kinds = { probe: 10, members: 0, networks: 0, tables: 0, other: 0 };
  const input = { wire: 'protobuf', nodes: 5, entries: 10_000, seed: 1, seconds: 30 } as const;
  const verdict = (tables: number): boolean | null | undefined => {
    const streams = { exchange: 3, tables, probe: 0 };
    const traffic = { packetBytes: kinds, packets: kinds, streamBytes: streams, streams };
    return quietReport([{ input, outcome: { traffic, syncBytes: tables } }]).aims[0]?.isMet;
  };
  const share = (10_000 * entryBytes('node0') * 2 * 5) / 100;
  assert.equal(verdict(share - 1), true);
  assert.equal(verdict(share + 1), false);
  assert.equal(quietReport([]).aims.length, 0);
});

test('very large sizes run only on request', () => {
  const nodeEntries = (values: Record<string, string>): number[] =>
    quiet.plan(values, 1).map(({ input }) => {
      const { nodes, entries } = input as unknown as QuietInput;
      return nodes * entries;
    });
  assert.equal(Math.max(...nodeEntries({})), 100_000);
  assert.equal(Math.max(...nodeEntries({ entries: '100000', nodes: '5' })), 500_000);
});
