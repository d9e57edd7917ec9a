import assert from 'node:assert/strict';
import { test } from 'node:test';

import {
  comparedNetworks,
  comparedKeyspaces,
} from '../../../../src/networkdb/replica/peers/sharing.ts';
import { keyspacesOf } from '../../../../src/networkdb/store/keyspaces.ts';
import type { Checksum } from '../../../../src/networkdb/store/checksums.ts';
import { addChecksum, emptyChecksum } from '../../../../src/networkdb/store/checksums.ts';
import { randomBelow, SeededRandom } from '../../../../src/runtime/index.ts';
import { PLAIN } from '../../../../testkit/plain-write.ts';
import { slow } from '../../../support/slow.ts';
import { names, ScriptedNode } from '../sync/scripted-node.ts';

/** The checksum for a peer, added up from all entries' groups. */
function recounted({ state }: ScriptedNode, peer: string): Checksum | null {
  if (comparedNetworks(state, peer).length === 0) return null;
  const checksum = emptyChecksum();
  for (const keyspace of comparedKeyspaces(state, peer))
    addChecksum(checksum, state.store.checksumOf(keyspace));
  return checksum;
}

slow('the running checksum for each peer equals a recount, whatever has changed', () => {
  const random = new SeededRandom(1);
  const pick = <T>(items: readonly T[]): T => items[randomBelow(random, items.length)] as T;
  const [peers, networks] = [['a', 'b', 'c'], names(3, 'network-')];
  const node = new ScriptedNode();
  const { attachments, networkClock, replica, store } = node.state;
  for (const peer of peers) node.list(peer);
  const ownedKeyspace = (network: string) => keyspacesOf(network)[0] ?? assert.fail();
  const anyEntry = (network: string) =>
    store.get(pick(keyspacesOf(network).slice(0, 2)), 't', pick(names(4)));
  const changes: readonly ((network: string, peer: string) => void)[] = [
    (network) => {
      if (attachments.joined(network) !== undefined) return;
      node.join(network);
      attachments.requireJoined(network).isSynced = false;
    },
    (network) => void Object.assign(attachments.joined(network) ?? {}, { isSynced: true }),
    (network) => {
      const own = attachments.joined(network);
      if (own === undefined || randomBelow(random, 4) > 0) return;
      attachments.stampOwn(own, networkClock.increment(), true);
      node.state.slices.start(replica.leaveNetwork(network, pick([true, false])));
    },
    (network, peer) => node.attach(peer, network),
    (network, peer) => replica.detach(peer, network, networkClock.increment()),
    (_, peer) => {
      const record = node.record(peer);
      if (record.state === 'active') replica.fail(record);
      else replica.activate(record);
    },
    (_, peer) => replica.show(peer),
    (network, owner) => {
      const keyspace = pick(keyspacesOf(network).slice(0, 2));
      const version = { ...PLAIN, owner, time: node.state.tableClock.increment(), value: 'x' };
      const isDeleted = keyspace === ownedKeyspace(network) && randomBelow(random, 2) === 0;
      const group = store.group(keyspace, owner, 'present');
      store.put(group, { table: 't', key: pick(names(4)) }, { ...version, isDeleted }, 1e9);
    },
    (network) => {
      const entry = anyEntry(network);
      if (entry !== undefined) store.remove(entry);
    },
    (network) => {
      for (const key of names(4)) {
        const entry = store.get(ownedKeyspace(network), 't', key);
        if (entry !== undefined) store.uncount(entry);
      }
    },
  ];
  const seen = new Set<number | undefined>();
  for (let step = 0; step < 4_000; step += 1) {
    pick(changes)(pick(networks), pick(peers));
    if (randomBelow(random, 2) === 0) continue;
    for (const peer of peers) {
      const checksum = recounted(node, peer);
      assert.deepEqual(node.repairs.checksums.checksumFor(peer), checksum, `step ${step}, ${peer}`);
      seen.add(checksum?.hashA);
    }
  }
  assert.ok(seen.size > 50, `only ${seen.size} different sums`);
});

test('a probe reads only the networks that have changed since the last one', (t) => {
  const node = new ScriptedNode();
  node.list('a');
  for (const network of names(100)) {
    node.join(network);
    node.attach('a', network);
    node.put('key', { keyspace: keyspacesOf(network)[0] ?? assert.fail() });
  }
  const before = node.repairs.checksumFor('a');
  const { mock } = t.mock.method(node.state.store, 'checksumOf');
  node.repairs.heardChecksum('a', before);
  assert.equal(mock.callCount(), 0);
  node.put('other', { keyspace: keyspacesOf('m7')[0] ?? assert.fail() });
  assert.notDeepEqual(node.repairs.checksumFor('a'), before);
  assert.equal(mock.callCount(), keyspacesOf('m7').length);
});
