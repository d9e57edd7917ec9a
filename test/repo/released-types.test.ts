// Code that was written against earlier types. The compiler does most of the checking.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { DnsOptions, EncryptionOptions, Member, TableTimings } from '../../src/index.ts';
import type { MemberObserver, PingDelegate } from '../../src/memberlist/public.ts';
import { resolveNetworkDBConfig } from '../../src/networkdb/config.ts';

test('complete option groups of 0.1 need no new fields', () => {
  const dns: DnsOptions = { tcpFirst: false, configPath: 'a', tcpTimeoutMs: 1, timeoutMs: 2 };
  const tables: TableTimings = {
    bulkSyncIntervalMs: false,
    bulkSyncTimeoutMs: 30_000,
    reapPeriodMs: 5000,
    reapEntryMs: 1_800_000,
    oversize: 'reject',
  };
  assert.equal(resolveNetworkDBConfig({ dns, tables }).tables.file, null);
});

test('a program can call hooks with the arguments of 0.1', () => {
  const seen: Member[] = [];
  const note = (member: Member) => seen.push(member);
  const observer: MemberObserver = { onJoin: note, onLeave: note };
  const ping: PingDelegate = { ackPayload: () => Uint8Array.of(seen.length) };
  observer.onJoin?.({} as Member);
  observer.onLeave?.({} as Member);
  assert.deepEqual(ping.ackPayload?.(), Uint8Array.of(2));
});

test('a program reads keys and tcpFirst with the types of 0.1', () => {
  const encryption: EncryptionOptions = { keys: [new Uint8Array(32)] };
  const dns: DnsOptions = { tcpFirst: false, configPath: 'a', tcpTimeoutMs: 1, timeoutMs: 2 };
  const read: [readonly Uint8Array[], boolean] = [encryption.keys, dns.tcpFirst];
  const { memberlist } = resolveNetworkDBConfig({ encryption, dns });
  assert.deepEqual([memberlist.encryption.keys, memberlist.dns.tcp], read);
});
