import { test } from 'node:test';

import { TablesChecker } from '../../../src/simulator/checkers/tables.ts';
import type { Event } from './history.ts';
import {
  assertRefused,
  entry,
  feed,
  forgets,
  hasOn,
  holds,
  own,
  ownerIs,
  sees,
  start,
  tellsOf,
  together,
} from './history.ts';

/* When an owner and its entries may be dropped. */

const make = (): TablesChecker => new TablesChecker();
const one = { time: 1 } as const;
const written = [...together('a', 'b'), entry('b', 'b', one), entry('a', 'b', one)];
const dropped = ownerIs('a', 'b', 'gone');
const expected = /entries are not dropped unless their owner has left/;
const DAY_MS = 86_400_000;

/** A process announces that it is leaving the cluster. */
function saysGoodBye(node: string, time: number): Event {
  return { kind: 'farewell', life: node, node, time };
}

test('no node may drop the visible or hidden entries of an owner that has not left', () => {
  assertRefused(make, expected, written, dropped);
  const failed = [sees('a', 'b', 'failed'), ownerIs('a', 'b', 'hidden')];
  assertRefused(make, expected, written, failed, dropped);
  assertRefused(make, expected, written, ownerIs('b', 'b', 'gone'));
});

test('dropped entries must not come back', () => {
  const dead = { time: 2, isDeleted: true } as const;
  const deleted = [...written, entry('b', 'b', dead), entry('a', 'b', dead)];
  assertRefused(make, expected, deleted, dropped);
  // The same holds after a leave, until a rejoin is known.
  const left = [tellsOf('b', 'left', 2), hasOn('a', 'b', 'left', 2), dropped];
  assertRefused(make, /an owner that is not on the network/, deleted, left, entry('a', 'b', one));
});

test("a failed stranger's entry may only hide the older write of a third member", () => {
  const refused = /an owner that is not on the network/;
  const ofStranger = [...start('c'), tellsOf('c', 'joined', 1), entry('c', 'c', { time: 2 })];
  const hidden = entry('a', 'c', { time: 2, isHidden: true });
  feed(make(), written, ofStranger, hidden);
  // It is dropped when its owner appears, but not once the owner is known to be on the network.
  const gone = ownerIs('a', 'c', 'gone');
  feed(make(), written, ofStranger, hidden, gone);
  assertRefused(make, expected, written, ofStranger, hidden, hasOn('a', 'c', 'joined', 1), gone);
  assertRefused(make, refused, written, ofStranger, entry('a', 'c', { time: 2 }));
  const elsewhere = { time: 3, key: 'other', isHidden: true };
  assertRefused(make, refused, written, ofStranger, entry('a', 'c', elsewhere));
});

test('an owner may be dropped from a network once its leave is known', () => {
  const left = tellsOf('b', 'left', 2);
  assertRefused(make, expected, written, left, dropped);
  feed(make(), written, left, hasOn('a', 'b', 'left', 2), dropped);
  // The leave arrives late, after the owner has rejoined.
  feed(make(), written, left, tellsOf('b', 'joined', 3), hasOn('a', 'b', 'left', 2), dropped);
});

test('an unannounced or replayed leave is detected', () => {
  const untold = /b has not announced that it has left prod at time/;
  assertRefused(make, untold, written, hasOn('a', 'b', 'left', 2));
  const left = tellsOf('b', 'left', 2);
  assertRefused(make, untold, written, left, hasOn('a', 'b', 'left', 3));
  const back = [
    tellsOf('b', 'joined', 3),
    hasOn('a', 'b', 'left', 2),
    hasOn('a', 'b', 'joined', 3),
  ];
  assertRefused(
    make,
    /attachment times only rise/,
    written,
    left,
    back,
    hasOn('a', 'b', 'left', 2),
  );
});

test('a node that leaves a network may drop all its entries there, local and remote', () => {
  const alone = tellsOf('a', 'left', 2);
  feed(make(), written, entry('a', 'a', { time: 2, key: 'own' }), [
    alone,
    dropped,
    ownerIs('a', 'a', 'gone'),
  ]);
  assertRefused(make, expected, written, alone, tellsOf('a', 'joined', 3), dropped);
});

test('a present node must not be removed from a network', () => {
  const refused = /is never removed from a network/;
  assertRefused(make, refused, written, hasOn('a', 'b', 'forgotten', 0));
  const failed = sees('a', 'b', 'failed', { ownMs: 1_000 });
  assertRefused(make, refused, written, failed, hasOn('a', 'b', 'forgotten', 0));
  const left = [
    tellsOf('b', 'left', 2),
    hasOn('a', 'b', 'left', 2),
    hasOn('a', 'b', 'forgotten', 0),
  ];
  feed(make(), written, left);
});

test('a cluster leave allows dropping entries once per observer', () => {
  const refused = /b has neither announced a new leave/;
  const gone = sees('a', 'b', 'left', { time: 5 });
  assertRefused(make, refused, written, gone);
  assertRefused(make, refused, written, saysGoodBye('b', 4), gone);
  const once = [...written, saysGoodBye('b', 5), gone, hasOn('a', 'b', 'forgotten', 0), dropped];
  feed(make(), once);
  assertRefused(make, refused, once, sees('a', 'b', 'active', { time: 5 }), gone);
});

test('a leave known to the membership layer allows dropping entries', () => {
  const left = [own('b', 2, 'left'), holds('a', 'b', 'left', 2), sees('a', 'b', 'left')];
  feed(make(), written, left, dropped);
  const failed = [holds('a', 'b', 'dead', 1), sees('a', 'b', 'left')];
  assertRefused(make, /neither announced a new leave/, written, failed);
});

test('a failed node may be dropped if another name really runs at its address', () => {
  const address = '10.0.0.2:7946';
  const refused = /nor failed and lost its address/;
  const [dead, gone] = [holds('a', 'b', 'dead', 1), sees('a', 'b', 'left')];
  const there = holds('a', 'c', 'alive', 1, address);
  feed(make(), start('c', address), written, dead, there, gone, dropped);
  assertRefused(make, refused, start('c'), written, dead, there, gone);
  assertRefused(make, refused, start('c'), written, dead, holds('a', 'c', 'alive', 1), gone);
  const alive = holds('a', 'b', 'alive', 1);
  assertRefused(make, refused, start('c', address), written, alive, there, gone);
});

test('a node that is leaving may drop a failed node whose address it has', () => {
  const refused = /nor failed and lost its address/;
  const [heir, leaving] = [start('c', '10.0.0.2:7946'), own('c', 1, 'left')];
  const [dead, gone] = [holds('c', 'b', 'dead', 1), sees('c', 'b', 'left')];
  feed(make(), start('b'), heir, leaving, dead, gone);
  assertRefused(make, refused, start('b'), start('c'), leaving, dead, gone);
  assertRefused(make, refused, start('b'), heir, leaving, holds('c', 'b', 'suspect', 1), gone);
});

test("a failed process's entries may be dropped once another process has its name", () => {
  const failed = [sees('a', 'b', 'failed'), ownerIs('a', 'b', 'hidden')];
  assertRefused(make, expected, written, failed, dropped);
  feed(make(), written, failed, start('b', '10.0.0.9:7946'), dropped);
  assertRefused(make, expected, written, start('b', '10.0.0.9:7946'), dropped);
});

test("a failed node must be remembered for a day on the observer's clock", () => {
  const failed = sees('a', 'b', 'failed', { ownMs: 1_000 });
  const hidden = [...written, failed, ownerIs('a', 'b', 'hidden', 1_000)];
  const dayOn = 1_000 + DAY_MS - 10_000; // two ticks of slack
  const forgotten = sees('a', 'b', 'forgotten', { ownMs: dayOn });
  feed(make(), hidden, ownerIs('a', 'b', 'gone', dayOn), forgotten);
  assertRefused(make, expected, hidden, ownerIs('a', 'b', 'gone', dayOn - 1));
  const early = sees('a', 'b', 'forgotten', { ownMs: dayOn - 1 });
  assertRefused(make, /remembered for a day/, hidden, early);
  const back = [sees('a', 'b', 'active'), sees('a', 'b', 'failed', { ownMs: dayOn })];
  assertRefused(make, expected, hidden, back, ownerIs('a', 'b', 'gone', dayOn));
});

test('an entry received while its owner is hidden expires when its sender says', () => {
  const failed = [sees('a', 'b', 'failed'), ownerIs('a', 'b', 'hidden', 1_000)];
  const two = { time: 2, isHidden: true } as const;
  const late = [entry('b', 'b', { time: 2 }), entry('a', 'b', two)];
  feed(make(), written, failed, late, forgets('a', 'b', two, 1_001));
  const again = [ownerIs('a', 'b', 'present', 2_000), ownerIs('a', 'b', 'hidden', 3_000)];
  const soon = forgets('a', 'b', two, 3_001);
  assertRefused(make, /kept for 60000 ms/, written, failed, late, again, soon);
});

test('unwatched nodes are exempt from these rules', () => {
  const there = [...together('a', 'b'), entry('a', 'guest', one)];
  feed(make(), there, sees('a', 'guest', 'left'), ownerIs('a', 'guest', 'gone'));
  const checker = make();
  feed(checker, written);
  checker.addGuest('b');
  checker.see({ ...dropped, atMs: 99, ownMs: 99 } as Parameters<TablesChecker['see']>[0]);
});
