// Members of release 2.0 or earlier are refused. A bare member with such a release's metadata stands in for one.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { encodeCapabilities, encodeLinkGreeting, NO_BYTES } from '../../../src/codec/index.ts';
import { every } from '../../../src/coordination/discovery/index.ts';
import type { Memberlist } from '../../../src/cluster/index.ts';
import type { NetworkDB } from '../../../src/networkdb/index.ts';
import { DbCluster } from '../../../testkit/cluster.ts';
import { settleFully } from '../../support/command.ts';
import { slow } from '../../support/slow.ts';

const OF_2_0 = encodeCapabilities(0x3dfbbff, NO_BYTES);
const OF_3_0 = encodeCapabilities(0x7dfbbff, NO_BYTES);
const TOO_OLD = { code: 'ERR_MEMBER_TOO_OLD', message: /member old .* 3\.0 first/ };

function standIn(cluster: DbCluster, nodeName: string, metadata: () => Uint8Array) {
  return cluster.spawn({ nodeName }, { delegates: { user: { localMetadata: metadata } } });
}

/** A member of 3.0 that lists one of 2.0. */
async function halfUpgraded(cluster: DbCluster) {
  const old = await standIn(cluster, 'old', () => OF_2_0);
  const recent = await standIn(cluster, 'recent', () => OF_3_0);
  await cluster.settle(recent.member.join([old.host]));
  return { old, recent };
}

const namesOf = (db: NetworkDB): string[] =>
  db
    .members()
    .map(({ name }) => name)
    .sort();

function warningsOf(db: NetworkDB): string[] {
  const codes: string[] = [];
  db.on('warning', ({ code }) => code === 'WARN_MEMBER_TOO_OLD' && codes.push(code));
  return codes;
}

test('a join fails if the seed is too old, or lists a running member that is', async () => {
  const cluster = new DbCluster();
  for (const seed of Object.values(await halfUpgraded(cluster))) {
    const { db } = await cluster.spawnDb();
    await assert.rejects(cluster.settle(db.join([seed.host])), TOO_OLD);
    assert.deepEqual(namesOf(db), [db.name]);
    await cluster.settle(db.close());
  }
  await cluster.close();
});

slow('an old seed that answers late keeps a joiner waiting until it is upgraded', async () => {
  const cluster = new DbCluster();
  const { db } = await cluster.spawnDb();
  const sleep = (ms: number): Promise<void> =>
    settleFully(cluster, new Promise<void>((resolve) => cluster.clock.schedule(ms, resolve)));
  const seed = '10.0.0.9';
  cluster.network.dropDial = (_, to) => to.host === seed;
  db.join(every(1_000, () => [seed])).catch(() => undefined);
  await cluster.settle(db.joinNetwork('prod', { waitForSync: false }));
  let metadata = OF_2_0;
  const delegates = { user: { localMetadata: () => metadata } };
  await sleep(15_000);
  const { member } = await cluster.spawn({ nodeName: 'old' }, { host: seed, delegates });
  cluster.network.dropDial = () => false;
  await sleep(200_000);
  assert.equal(db.stats().tables.networks['prod']?.standing, 'joining');
  assert.match(db.stats().tables.networks['prod']?.joiningReason ?? '', /3\.0 first/);
  metadata = OF_3_0;
  await cluster.settle(member.updateNode());
  await sleep(60_000);
  assert.deepEqual(namesOf(db), [db.name, 'old']);
  await cluster.close();
});

test('the record of an old member that has left does not fail a join', async () => {
  const cluster = new DbCluster();
  const { old, recent } = await halfUpgraded(cluster);
  await cluster.settle(old.member.leave());
  await cluster.settle(old.member.close());
  const { db } = await cluster.spawnDb();
  await cluster.settle(db.join([recent.host]));
  assert.deepEqual(namesOf(db), [db.name, 'recent']);
  await cluster.close();
});

test('a running member turns an old joiner away, and warns once a minute', async () => {
  const cluster = new DbCluster();
  const { db, host } = await cluster.spawnDb();
  const warnings = warningsOf(db);
  const { member } = await standIn(cluster, 'old', () => OF_2_0);
  for (let tries = 0; tries < 2; tries += 1)
    await assert.rejects(cluster.settle(member.join([host])), { code: 'ERR_JOIN_FAILED' });
  assert.deepEqual([namesOf(db), member.memberCount, warnings.length], [[db.name], 1, 1]);
  await cluster.close();
});

test('an old member that comes in through one of 3.0 is not listed, and gets no link', async () => {
  const cluster = new DbCluster();
  const { db, host } = await cluster.spawnDb();
  const warnings = warningsOf(db);
  const recent = await standIn(cluster, 'recent', () => OF_3_0);
  const old = await standIn(cluster, 'old', () => OF_2_0);
  await cluster.settle(recent.member.join([host]));
  await cluster.settle(old.member.join([recent.host]));
  cluster.runFor(5_000);
  assert.deepEqual([namesOf(db), warnings.length], [[db.name, 'recent'], 1]);
  const getsLink = ({ internals, name }: Memberlist): Promise<boolean> =>
    new Promise((resolve) => {
      const greeting = encodeLinkGreeting({
        from: name,
        to: db.name,
        process: 1,
        serial: 1,
        since: 1,
      });
      internals.longLived.dial({ endpoint: { host, port: db.localMember.port } }, greeting, {
        onAnswer: () => (resolve(true), { onRecord: () => undefined, onClose: () => undefined }),
        onFailed: () => resolve(false),
      });
    });
  const links = await cluster.settle(Promise.all([recent, old].map((it) => getsLink(it.member))));
  assert.deepEqual(links, [true, false]);
  await cluster.close();
});

slow(
  'a member that is rolled back to an old release is dropped, although it answers probes',
  async () => {
    const cluster = new DbCluster();
    const { db, host } = await cluster.spawnDb();
    let metadata = OF_3_0;
    const { member } = await standIn(cluster, 'old', () => metadata);
    await cluster.settle(member.join([host]));
    metadata = OF_2_0;
    await cluster.settle(member.updateNode());
    cluster.runFor(60_000);
    assert.deepEqual(namesOf(db), [db.name]);
    await cluster.close();
  },
);

// @follows WARN_MEMBER_TOO_OLD ERR_MEMBER_TOO_OLD
slow('once an old member is upgraded, as the error and the warning advise, it joins', async () => {
  const cluster = new DbCluster();
  const { db, host } = await cluster.spawnDb();
  const told: string[] = [];
  db.on('warning', ({ code, message }) => told.push(`${code} ${message}`));
  let metadata = OF_2_0;
  const old = await standIn(cluster, 'old', () => metadata);
  await assert.rejects(cluster.settle(old.member.join([host])));
  await assert.rejects(cluster.settle(db.join([old.host])), TOO_OLD);
  assert.match(told.join(), /WARN_MEMBER_TOO_OLD .*upgrade every member to 3\.0 first/);
  metadata = OF_3_0;
  await cluster.settle(old.member.updateNode());
  await cluster.settle(db.join([old.host]));
  assert.deepEqual(namesOf(db), [db.name, 'old']);
  await cluster.close();
});
