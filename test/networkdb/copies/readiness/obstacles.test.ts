// What keeps a member joining, as a function of the evidence alone.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { BootstrapBlocker } from '../../../../src/cluster/index.ts';
import {
  closedPorts,
  ONLY_SELF,
  rejectingSeed,
  silentHost,
  staleAnswer,
} from '../../../../src/cluster/join/blockers.ts';
import type {
  SeedsEvidence,
  TablesEvidence,
} from '../../../../src/networkdb/copies/readiness/obstacles.ts';
import {
  limitMsOf,
  seedsObstacle,
  tablesObstacle,
  wayOutOf,
} from '../../../../src/networkdb/copies/readiness/obstacles.ts';
import { MAX_OTHERS } from '../../../../src/networkdb/replication/sync/join-sync.ts';

const SYNCED_ALONE: TablesEvidence = {
  nameHolder: null,
  shutOut: null,
  isSynced: true,
  hasReadyTables: false,
  sources: [],
  handOverSender: undefined,
  returningMember: undefined,
  lacksTables: false,
  isSyncing: false,
  unasked: [],
  askedCount: 0,
};

const NO_DOUBT: SeedsEvidence = {
  blockers: [],
  needsCopy: false,
  isCalledExisting: false,
  silentHolders: [],
  silentSeeds: null,
  hasSavedCopy: false,
  dnsCacheMs: 40_000,
};

const BLOCKERS = {
  lone: ONLY_SELF,
  stale: staleAnswer('members', false),
  minority: { ...silentHost('x', 'unanswered'), isMinority: true },
  closed: closedPorts('x'),
  silent: silentHost('x', 'unanswered'),
  rejected: rejectingSeed('x', 'another key', false),
};

function blockersOf(...names: (keyof typeof BLOCKERS)[]): BootstrapBlocker[] {
  return names.map((name) => ({ ...BLOCKERS[name], text: name, cure: 'a cure' }));
}

test('each thing that the tables lack hides those that come after it', () => {
  const lastToFirst: [Partial<TablesEvidence>, string, RegExp][] = [
    [{ unasked: ['joiner'] }, 'tables', /waits for tables from joiner/],
    [{ isSyncing: true }, 'tables', /^a sync is running/],
    [{ lacksTables: true }, 'tables', /no member has sent/],
    [{ returningMember: 'back' }, 'tables', /^back has not yet said/],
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
    assert.deepEqual([obstacle?.cause, limitMsOf(obstacle)], [cause, Infinity]);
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
  const sourcesAt = (more: Partial<TablesEvidence>): readonly string[] | undefined => {
    const obstacle = tablesObstacle({ ...evidence, ...more });
    return obstacle?.cause === 'tables' ? obstacle.sources : undefined;
  };
  assert.deepEqual(sourcesAt({ askedCount: MAX_OTHERS - 1 }), ['a', 'b']);
  assert.deepEqual(sourcesAt({ sources: ['b'] }), ['b']);
});

const HOLDER = {
  name: 'holder',
  address: { host: '10.0.0.1', port: 7946 },
  machine: 0,
  saves: false,
  hasEnded: false,
  failure: {},
  expiresAt: 0,
};

test('each doubt about the seeds hides those that come after it', () => {
  const lastToFirst: [Partial<SeedsEvidence>, string, number, RegExp][] = [
    [{ blockers: blockersOf('lone') }, 'seeds', 4_000, /^lone/],
    [{ blockers: blockersOf('lone', 'stale', 'minority') }, 'seeds', 40_000, /^stale/],
    [{ blockers: blockersOf('stale', 'closed') }, 'seeds', 120_000, /^closed/],
    [{ silentHolders: [HOLDER] }, 'seeds', Infinity, /holder/],
    [{ blockers: blockersOf('closed', 'silent') }, 'seeds', Infinity, /^silent/],
    [{ needsCopy: true }, 'seeds', Infinity, /^existingNetworks says .*, and silent/],
    [{ blockers: blockersOf('silent', 'rejected') }, 'refused', Infinity, /^rejected/],
  ];
  let evidence = NO_DOUBT;
  assert.equal(seedsObstacle(evidence), null);
  for (const [more, cause, limitMs, text] of lastToFirst) {
    evidence = { ...evidence, ...more };
    const obstacle = seedsObstacle(evidence);
    assert.deepEqual([obstacle?.cause, limitMsOf(obstacle)], [cause, limitMs]);
    assert.match(obstacle?.text ?? '', text);
  }
});

test('the way out names the option only where that would shorten the wait', () => {
  const wayOut = (kind: keyof typeof BLOCKERS): string | undefined =>
    wayOutOf(seedsObstacle({ ...NO_DOUBT, blockers: blockersOf(kind) }));
  assert.match(wayOut('silent') ?? '', /^a cure; .* to 'ignore'$/);
  assert.equal(wayOut('stale'), 'a cure');
});
