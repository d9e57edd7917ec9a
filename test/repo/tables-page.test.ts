import assert from 'node:assert/strict';

import type { Network, TableEntry, TableIndex } from '../../src/index.ts';
import { json } from '../../src/index.ts';
import type { SimNode } from '../../src/simulator/index.ts';
import { simulate } from '../../src/simulator/index.ts';
import { runBlock } from '../support/repo/recipes.ts';
import { slow } from '../support/slow.ts';

/* Runs the snippets of the page on tables in simulated clusters. */

const PAGE = 'docs/use/tables.md';

slow('the index of the page on tables lists the running machines of one place', async () => {
  await simulate({ nodes: 1 }, async (world) => {
    const machines = (await world.node('n1').db.joinNetwork('fleet')).table('machines', json());
    machines.set('a', { app: 'web', region: 'fra', state: 'running' });
    machines.set('b', { app: 'web', region: 'fra', state: 'stopped' });
    machines.set('c', { app: 'web', region: 'ams', state: 'running' });
    const lines: string[] = [];
    const console = { log: (...words: string[]) => lines.push(words.join(' ')) };
    const running = await runBlock(PAGE, 'const running', { machines, console }, 'running');
    assert.deepEqual([lines, (running as TableIndex<unknown>).size], [['a runs on n1'], 2]);
  });
});

slow('its pages have each key of a range once, also if a cursor is deleted', async () => {
  type PageOf = (prefix: string, from?: string) => { page: TableEntry<unknown>[]; next?: string };
  await simulate({ nodes: 1 }, async (world) => {
    const routes = (await world.node('n1').db.joinNetwork('fleet')).table('routes', json());
    const keys = Array.from({ length: 301 }, (_, at) => `acme/${1_000 + at}`);
    for (const key of [...keys, 'a', 'b']) routes.set(key, {});
    const pageOf = (await runBlock(PAGE, 'function pageOf', { routes }, 'pageOf')) as PageOf;
    const first = pageOf('acme/');
    routes.delete(first.next!);
    const second = pageOf('acme/', first.next);
    const third = pageOf('acme/', second.next);
    const seen = [first, second, third].flatMap(({ page }) => page.map(({ key }) => key));
    assert.deepEqual([seen, third.next], [keys.toSpliced(100, 1), undefined]);
  });
});

slow(
  'its keys for each process keep a record through a deploy in which the old one writes last',
  async () => {
    interface Machine {
      id: string;
      beat: number;
    }
    interface Recipe {
      report(machine: Machine): void;
      find(id: string): Machine | undefined;
    }
    await simulate({ nodes: 3 }, async (world) => {
      const open = async ({ db }: SimNode): Promise<Recipe> => {
        const machines = (await db.joinNetwork('fleet')).table('machines', json());
        return (await runBlock(PAGE, 'const byId', { db, machines }, '{ report, find }')) as Recipe;
      };
      const recipes: Recipe[] = [];
      for (const node of world.nodes) recipes.push(await open(node));
      const [reader, old, next] = recipes as [Recipe, Recipe, Recipe];
      for (const [beat, writer] of [old, next, old].entries()) {
        writer.report({ id: 'm1', beat });
        await world.sleep(1_000);
        assert.equal(reader.find('m1')?.beat, Math.min(beat, 1), 'the newer process decides');
      }
      await world.node('n2').stop();
      await world.sleep(10_000);
      assert.deepEqual([reader.find('m1'), reader.find('m2')], [{ id: 'm1', beat: 1 }, undefined]);
    });
  },
);

slow(
  'its edits under a lock lose nothing, while those without one are lost unnoticed',
  async () => {
    type WithLock = (name: string, work: () => Promise<unknown>) => Promise<unknown>;
    const play = async (withLock: WithLock): Promise<{ kept: number; conflicts: number }> => {
      const { value } = await simulate({ nodes: 2, network: { latencyMs: 40 } }, async (world) => {
        const networks: Network[] = [];
        let conflicts = 0;
        for (const { db } of world.nodes) {
          networks.push(await db.joinNetwork('fleet'));
          db.on('writeConflict', () => (conflicts += 1));
        }
        const open = (network: Network) =>
          network.table('routes', json<{ domains: string[] }>(), { lifetime: 'network' });
        const edits: Promise<unknown>[] = [];
        const admins: ((app: string, domain: string) => Promise<void>)[] = [];
        for (const network of networks) {
          const scope = { network, routes: open(network), store: { withLock } };
          admins.push((await runBlock(PAGE, 'withLock', scope, 'addDomain')) as (typeof admins)[0]);
        }
        for (let at = 0; at < 10; at += 1) {
          edits.push(admins[at % 2]!('web', `${at}.example.com`));
          await world.sleep(15);
        }
        await Promise.all(edits);
        return { kept: open(networks[0]!).get('web')!.domains.length, conflicts };
      });
      return value;
    };
    let last: Promise<unknown> = Promise.resolve();
    assert.deepEqual(await play((_, work) => (last = last.then(work))), { kept: 10, conflicts: 0 });
    const { kept, conflicts } = await play((_, work) => work());
    assert.ok(kept < 10 && conflicts === 0, `${kept} edits were kept, with ${conflicts} events`);
  },
);

slow('its counter loses no count when two members add at once, and one of them stops', async () => {
  interface Recipe {
    count(day: string): void;
    total(day: string): number;
  }
  await simulate({ nodes: 2 }, async (world) => {
    const recipes: Recipe[] = [];
    for (const { db } of world.nodes) {
      const scope = { db, json, network: await db.joinNetwork('shop') };
      recipes.push((await runBlock(PAGE, 'const views', scope, '{ count, total }')) as Recipe);
    }
    for (const day of ['1', '1', '10']) for (const recipe of recipes) recipe.count(day);
    await world.node('n2').stop();
    assert.deepEqual([recipes[0]!.total('1'), recipes[0]!.total('10')], [4, 2]);
  });
});
