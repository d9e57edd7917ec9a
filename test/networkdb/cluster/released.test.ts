import assert from 'node:assert/strict';

import type { Table } from '../../../src/networkdb/index.ts';
import { NetworkDB, utf8 } from '../../../src/networkdb/index.ts';
import { randomBelow, SeededRandom } from '../../../src/runtime/index.ts';
import { createMemoryRuntime } from '../../../src/simulator/index.ts';
import { DbCluster } from '../../../testkit/cluster.ts';
import { loadRelease, LAST_RELEASE } from '../../../testkit/released.ts';
import { needs } from '../../support/releases.ts';
import { seedsUpTo, slow, smallOr } from '../../support/slow.ts';

/*
 * A rolling upgrade from each earlier release, in virtual time, while all members keep writing.
 * Upgraded members also share lasting entries and try to rotate the key.
 */

const MEMBERS = smallOr(5, 6);
const ENCRYPTION = { keys: [new Uint8Array(32).fill(9)] };

for (const wire of ['protobuf', 'memberlist'] as const) {
  for (const seed of seedsUpTo(2)) {
    slow(
      `an upgrade from ${LAST_RELEASE}, member by member: ${wire}, seed ${seed}`,
      needs(LAST_RELEASE),
      async () => {
        const released = await loadRelease(LAST_RELEASE);
        const cluster = new DbCluster({ seed });
        const random = new SeededRandom(seed);
        const tables = new Map<string, Table<string>>();
        const dbs = new Map<string, NetworkDB>();
        const flags: Table<string>[] = [];
        const start = async (place: number, Class: typeof NetworkDB): Promise<void> => {
          const host = `10.2.0.${place + 1}`;
          const life = seed * 100 + place * 2 + (Class === NetworkDB ? 1 : 0);
          const runtime = createMemoryRuntime({ network: cluster.network, host, seed: life });
          const [nodeName, encryption] = [`n${place}`, ENCRYPTION];
          const db = await cluster.settle(
            Class.create({ nodeName, bindAddress: host, wire, encryption, runtime }),
          );
          const others = [...dbs.values()].slice(0, 2).map(({ localMember }) => localMember.host);
          if (others.length > 0) await cluster.settle(db.join(others));
          const network = await cluster.settle(db.joinNetwork('prod'));
          dbs.set(nodeName, db);
          tables.set(nodeName, network.table('settings', utf8()));
        };
        const write = (count: number): void => {
          for (let i = 0; i < count; i += 1) {
            for (const [name, table] of tables) {
              const key = `${randomBelow(random, 3) === 0 ? 'all' : name}-${randomBelow(random, 20)}`;
              if (randomBelow(random, 4) === 0 && table.has(key)) table.delete(key);
              else table.set(key, `${name} ${i}`);
            }
            cluster.runFor(20);
          }
        };
        const assertAgreed = (): void => {
          const views = [...tables.values()].map((table) => {
            return [...table.entries()].map(({ key, value }) => `${key}=${value}`).sort();
          });
          assert.ok((views[0]?.length ?? 0) > 20);
          for (const view of views) assert.deepEqual(view, views[0]);
          for (const db of dbs.values()) assert.equal(db.members().length, MEMBERS);
        };
        for (let place = 0; place < MEMBERS; place += 1) await start(place, released.NetworkDB);
        write(50);
        for (let place = 0; place < MEMBERS; place += 1) {
          const old = dbs.get(`n${place}`);
          assert.ok(old);
          await cluster.settle(old.leave());
          await cluster.settle(old.close());
          dbs.delete(`n${place}`);
          tables.delete(`n${place}`);
          write(20);
          await start(place, NetworkDB);
          const db = dbs.get(`n${place}`);
          assert.ok(db);
          const lasting = db.network('prod')?.table('flags', utf8(), { lifetime: 'network' });
          flags.push(lasting as Table<string>);
          lasting?.set(`of-${place}`, 'on');
          write(20);
          cluster.runFor(60_000);
          assertAgreed();
          for (const table of flags) assert.equal(table.size, place + 1);
          const [before] = db.keyring.list();
          assert.deepEqual((await cluster.settle(db.rotateKey({ revoke: false }))).missing, []);
          assert.notEqual(db.keyring.list()[0]?.fingerprint, before?.fingerprint);
        }
        for (const db of dbs.values()) await cluster.settle(db.close());
        await cluster.close();
      },
    );
  }
}
