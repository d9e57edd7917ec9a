// The reports of failed members on their way through a push/pull, and their limits.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { FailedMemberEntry } from '../../../../src/codec/index.ts';
import {
  encodeFailedMembers,
  joinNetworkPushPull,
  MAX_FAILED_MEMBERS_BYTES,
  readPushPull,
} from '../../../../src/codec/index.ts';
import { NetworkStates } from '../../../../src/networkdb/network-states.ts';
import { Attachments } from '../../../../src/networkdb/replica/peers/attachments.ts';
import { FailureReports } from '../../../../src/networkdb/replica/peers/failure-reports.ts';
import { LONE_MEMBER } from '../../../../src/networkdb/replica/peers/lone-member.ts';
import { NodeTable } from '../../../../src/networkdb/replica/peers/nodes.ts';
import { ReaperClock } from '../../../../src/networkdb/store/clocks.ts';
import { decodeNetworkPushPull } from '../../../../testkit/peers/messages.ts';

const DAY_SECONDS = 86_400;
const SENDER = { time: 1, node: 'sender' };

function entry(at: number, changes: Partial<FailedMemberEntry> = {}): FailedMemberEntry {
  const host = `10.0.${at >> 8}.${at & 255}`;
  return { node: `m${at}`, host, port: 7946, networks: ['n'], keptSeconds: 3_600, ...changes };
}

function create(): { reports: FailureReports; countdown: ReaperClock } {
  const state = {
    attachments: new Attachments(new NetworkStates()),
    nodes: new NodeTable(),
    countdown: new ReaperClock(),
  };
  const services = { localName: 'local', membership: LONE_MEMBER };
  return { reports: new FailureReports(state, services), countdown: state.countdown };
}

function read(runs: readonly Uint8Array[]): FailedMemberEntry[] {
  const failed: FailedMemberEntry[] = [];
  assert.deepEqual(
    [...readPushPull(joinNetworkPushPull(SENDER, runs), { failed, stops: [], wipes: [] })],
    [],
  );
  return failed;
}

test('failed members travel in a push/pull, and are no attachments', () => {
  const members = [entry(1, { networks: ['a', 'b'] }), entry(2, { host: 'fd00::2' })];
  const runs = encodeFailedMembers(members);
  assert.deepEqual(read(runs), members);
  assert.deepEqual(decodeNetworkPushPull(joinNetworkPushPull(SENDER, runs)), {
    ...SENDER,
    networks: [],
  });
});

test('neither a writer nor a reader exceeds the size of the failed members', () => {
  const networks = ['x'.repeat(MAX_FAILED_MEMBERS_BYTES / 3)];
  const runs = encodeFailedMembers([...[1, 2, 3].map((at) => entry(at, { networks })), entry(4)]);
  const names = (all: Uint8Array[]): string[] => read(all).map(({ node }) => node);
  assert.deepEqual(names(runs), ['m1', 'm2', 'm4']);
  assert.deepEqual(names([...runs, ...runs]), ['m1', 'm2', 'm4']);
});

test('a node keeps a limited number of reports, those of the latest failures, and none without an address', () => {
  const { reports } = create();
  for (const from of [0, 1_000])
    reports.merge(
      Array.from({ length: 1_000 }, (_, at) => entry(from + at, { keptSeconds: 100 + from + at })),
    );
  reports.merge([entry(5_000, { host: 'no address' })]);
  const kept = reports
    .list(
      () => false,
      () => new Set(),
    )
    .map(({ node }) => node);
  assert.deepEqual([reports.addresses().length, kept[0], kept.at(-1)], [1_024, 'm1999', 'm976']);
});

test('a report ends when its member or a successor appears, or after a day, however often it is passed on', () => {
  const [one, other] = [create(), create()];
  one.reports.merge([1, 2, 3].map((at) => entry(at, { keptSeconds: 9 * DAY_SECONDS })));
  one.reports.met({ name: 'm1', address: { host: '10.9.9.9', port: 1 } });
  one.reports.met({ name: 'successor', address: { host: '10.0.0.2', port: 7946 } });
  assert.deepEqual(one.reports.addresses('n'), [{ host: '10.0.0.3', port: 7946 }]);
  assert.deepEqual(one.reports.addresses('another'), []);
  for (let hour = 0; hour < 24; hour += 1) {
    other.reports.merge(
      one.reports.list(
        () => false,
        () => new Set(),
      ),
    );
    one.reports.merge(
      other.reports.list(
        () => false,
        () => new Set(),
      ),
    );
    for (const { countdown } of [one, other]) countdown.advance(3_600_000);
  }
  assert.deepEqual([one.reports.addresses(), other.reports.addresses()], [[], []]);
});
