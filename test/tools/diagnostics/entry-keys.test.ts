// A page without showValues keeps the keys of entries out of the warnings that it shows.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { NetworkDB } from '../../../src/index.ts';
import { json } from '../../../src/index.ts';
import { TableWarnings } from '../../../src/networkdb/warnings.ts';
import type { Clock } from '../../../src/runtime/index.ts';
import type { World } from '../../../src/simulator/index.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { withoutEntryKeys } from '../../../src/tools/diagnostics/entry-keys.ts';
import { diagnostics } from '../../../src/tools/diagnostics/index.ts';
import { programOf, TODAY } from '../../../testkit/released-program.ts';
import { LAST_RELEASE } from '../../../testkit/released.ts';
import { needs } from '../../support/releases.ts';
import { slow } from '../../support/slow.ts';

// @shows diagnostics-3
test('warnings that name an entry lose its key, whatever signs it has, and keep its table', () => {
  for (const key of ['secret', 'secret/"secret" secret\\', `secret ${'secret'.repeat(40)}`]) {
    const shown: string[] = [];
    const warn = new TableWarnings({ now: () => 0 } as Clock, (code, text) => {
      shown.push(withoutEntryKeys(code, text), withoutEntryKeys(code, text.slice(0, 110)));
    });
    const entry = { network: 'shop', table: 'logins', key };
    const table = { kind: 'table', network: 'shop', name: 'logins' } as const;
    warn.blindOverwrite({ ...entry, writer: 'a', replacedWriter: 'b' });
    warn.entryMayHaveReturned(entry);
    warn.indexThrew(table, key, new Error(`no user in ${key}`));
    warn.listenerThrew('subscribe', new Error(`no user in ${key}`), table);
    assert.equal(shown.length, 8);
    assert.doesNotMatch(shown.join('\n'), /secret/);
    assert.ok(shown.every((text, at) => at % 2 === 1 || text.includes('logins')));
  }
});

/** Mounts a page. @returns a function that reads its view, after a survey, and its member's report */
function mount(world: World, db: NetworkDB, showValues: boolean) {
  const handler = diagnostics(db, { authorize: () => true, showValues });
  const local = { method: 'GET', headers: { host: 'localhost' }, socket: { remoteAddress: '::1' } };
  const get = (url: string): Promise<string> =>
    new Promise((end) => handler({ ...local, url }, { writeHead() {}, end }));
  return async (): Promise<string[]> => {
    await get('/view.json');
    await world.sleep(5_000);
    return [await get('/view.json'), await get('/cluster.json')];
  };
}

for (const release of [TODAY, LAST_RELEASE] as const) {
  slow(
    `the page shows the key in a warning only with showValues: ${release}`,
    needs(LAST_RELEASE),
    async () => {
      const { create } = await programOf(release);
      await simulate(
        { seed: 1, nodes: 1, config: { encryption: { keys: ['ab'.repeat(32)] } } },
        async (world) => {
          const { db } = world.node('n1');
          world.createDb = create;
          const other = await world.spawn();
          const closed = mount(world, db, false);
          const open = mount(world, db, true);
          for (const member of [db, other.db]) {
            const network = await member.joinNetwork('shop');
            const name = `logins-${member.name}`;
            network.table(name, json()).set(`secret-${member.name}`, 1);
            network
              .table(
                name,
                json((): number => assert.fail()),
              )
              .get(`secret-${member.name}`);
          }
          const [view = '', report = ''] = await closed();
          assert.match(view, new RegExp(`logins-${other.name} reads as absent`));
          assert.match(report, /logins-n1 reads as absent/);
          assert.doesNotMatch(view + report, /secret/);
          assert.match((await open()).join(), new RegExp(`secret-${other.name}.*secret-n1`, 's'));
        },
      );
    },
  );
}
