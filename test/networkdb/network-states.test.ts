import assert from 'node:assert/strict';
import { test } from 'node:test';

import { NetworkStates } from '../../src/networkdb/network-states.ts';

/** A node on `prod` and `other`, with one list of each lifetime. `ended` has the items of the dropped lists. */
function setUp() {
  const networks = new NetworkStates();
  const ended: string[] = [];
  const end = (list: string[]): void => void ended.push(...list);
  const short = networks.untilLeave<string[]>(() => [], end);
  const long = networks.untilReaped<string[]>(() => [], end);
  for (const network of ['prod', 'other']) {
    networks.join(network);
    short.of(network).push(`short ${network}`);
    long.of(network).push(`long ${network}`);
  }
  return { networks, ended, short, long };
}

test('a leave drops the state of the join, and a quick rejoin finds the rest', () => {
  const { networks, ended, short, long } = setUp();
  networks.leave('prod');
  assert.deepEqual(ended, ['short prod']);
  assert.deepEqual([...short.entries()], [['other', ['short other']]]);
  short.of('prod').push('since the leave');
  networks.join('prod');
  assert.deepEqual([short.get('prod'), long.get('prod')], [['since the leave'], ['long prod']]);
});

test('the reaper drops all state of a network, and a late call does not bring it back', () => {
  const { networks, ended, short, long } = setUp();
  networks.onReaped.add((network) => ended.push(network));
  networks.leave('prod');
  short.of('prod').push('since the leave');
  networks.reap('prod');
  assert.deepEqual(ended, ['short prod', 'since the leave', 'long prod', 'prod']);
  long.of('prod').push('late');
  networks.join('prod');
  assert.deepEqual([short.get('prod'), long.get('prod')], [undefined, undefined]);
  assert.deepEqual(long.get('other'), ['long other']);
});
