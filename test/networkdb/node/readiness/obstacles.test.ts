// What keeps a member joining, as a function of the evidence alone.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { BootstrapBlocker } from '../../../../src/memberlist/index.ts';
import { NO_COPY_PREFIX } from '../../../../src/networkdb/index.ts';
import type {
  SeedsEvidence,
  TablesEvidence,
} from '../../../../src/networkdb/node/readiness/obstacles.ts';
import {
  seedsObstacle,
  tablesObstacle,
} from '../../../../src/networkdb/node/readiness/obstacles.ts';
import { MAX_OTHERS } from '../../../../src/networkdb/replication/sync/join-sync.ts';

const SYNCED_ALONE: TablesEvidence = {
  nameHolder: null,
  isSynced: true,
  hasReadyTables: false,
  sources: [],
  handOverSender: undefined,
  lacksTables: false,
  isSyncing: false,
  unasked: [],
  askedCount: 0,
};

const NO_DOUBT: SeedsEvidence = {
  returningMember: undefined,
  blockers: [],
  needsCopy: false,
  lostMember: undefined,
  silentSeeds: null,
  hasSavedEntries: false,
  isGraceOver: false,
};

function blockersOf(...kinds: BootstrapBlocker['kind'][]): BootstrapBlocker[] {
  return kinds.map((kind) => ({ kind, text: kind }));
}

function waitWith(evidence: Partial<SeedsEvidence>): string | undefined {
  return seedsObstacle({ ...NO_DOUBT, ...evidence })?.wait;
}

test('each thing that the tables lack hides those that come after it', () => {
  const lastToFirst: [Partial<TablesEvidence>, string, RegExp][] = [
    [{ unasked: ['joiner'] }, 'tables', /waits for tables from joiner/],
    [{ isSyncing: true }, 'tables', /^a sync is running/],
    [{ lacksTables: true }, 'tables', /no member has sent/],
    [{ handOverSender: 'sender' }, 'tables', /^sender has left/],
    [{ sources: ['holder'] }, 'tables', /waits for tables from holder/],
    [{ isSynced: false }, 'tables', /first sync/],
    [{ nameHolder: { host: '10.0.0.9', port: 1 } }, 'name', /10.0.0.9:1 has its name/],
  ];
  let evidence = SYNCED_ALONE;
  assert.equal(tablesObstacle(evidence), null);
  for (const [more, cause, text] of lastToFirst) {
    evidence = { ...evidence, ...more };
    const obstacle = tablesObstacle(evidence);
    assert.deepEqual([obstacle?.cause, obstacle?.wait], [cause, undefined]);
    assert.match(obstacle?.text ?? '', text);
  }
});

test("a ready member's tables end every wait for tables, except that for the first sync", () => {
  const evidence = { ...SYNCED_ALONE, hasReadyTables: true, sources: ['a'], isSyncing: true };
  assert.equal(tablesObstacle(evidence), null);
  assert.equal(tablesObstacle({ ...evidence, isSynced: false })?.cause, 'tables');
});

test('a member asks only a few joining members for their tables, but always a ready one', () => {
  const evidence = { ...SYNCED_ALONE, unasked: ['a', 'b'], askedCount: MAX_OTHERS };
  assert.equal(tablesObstacle(evidence), null);
  assert.deepEqual(tablesObstacle({ ...evidence, askedCount: MAX_OTHERS - 1 })?.sources, [
    'a',
    'b',
  ]);
  assert.deepEqual(tablesObstacle({ ...evidence, sources: ['b'] })?.sources, ['b']);
});

test('each doubt about the seeds hides those that come after it', () => {
  const lastToFirst: [Partial<SeedsEvidence>, string, string | undefined, RegExp][] = [
    [{ blockers: blockersOf('timedOut') }, 'seeds', 'elapsed', /^timedOut/],
    [{ lostMember: 'lost' }, 'seeds', 'untilDnsExpires', /^lost fell silent/],
    [{ needsCopy: true }, 'seeds', 'unlimited', /^existingNetworks says .*, and timedOut/],
    [{ blockers: blockersOf('silent', 'rejected') }, 'refused', undefined, /^rejected/],
    [{ returningMember: 'back' }, 'tables', undefined, /^back has not yet said/],
  ];
  let evidence = NO_DOUBT;
  assert.equal(seedsObstacle(evidence), null);
  for (const [more, cause, wait, text] of lastToFirst) {
    evidence = { ...evidence, ...more };
    const obstacle = seedsObstacle(evidence);
    assert.deepEqual([obstacle?.cause, obstacle?.wait], [cause, wait]);
    assert.match(obstacle?.text ?? '', text);
  }
});

test('a closed port counts only during the grace, for a member that waits and has no entries', () => {
  const closed = { blockers: blockersOf('closedPort'), silentSeeds: 'wait' } as const;
  assert.equal(waitWith(closed), 'grace');
  for (const other of [{ isGraceOver: true }, { hasSavedEntries: true }, { silentSeeds: null }])
    assert.equal(seedsObstacle({ ...NO_DOUBT, ...closed, ...other }), null);
});

test('neither a lost member nor the end of the grace puts a limit on a wait that has none', () => {
  const silent = { blockers: blockersOf('closedPort', 'silent'), silentSeeds: 'wait' } as const;
  assert.equal(waitWith({ ...silent, lostMember: 'lost' }), 'unlimited');
  assert.equal(waitWith({ ...silent, isGraceOver: true }), 'unlimited');
});

test('the wait for a copy begins with the word by which the doctor of 1.8 recognises it', () => {
  assert.equal(NO_COPY_PREFIX, 'existingNetworks ');
  assert.ok(seedsObstacle({ ...NO_DOUBT, needsCopy: true })?.text.startsWith(NO_COPY_PREFIX));
});
