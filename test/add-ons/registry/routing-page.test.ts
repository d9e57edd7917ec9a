import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { compileFunction } from 'node:vm';
import * as zlib from 'node:zlib';

import ts from 'typescript';

import type { Registry } from '../../../src/add-ons/registry/index.ts';
import { registry } from '../../../src/add-ons/registry/index.ts';
import { json } from '../../../src/index.ts';
import { slow } from '../../support/slow.ts';
import type { Service } from './service-of.ts';
import { answering, shareOf, withService } from './service-of.ts';

/* Runs the recipes of the page on routing as they stand there. Those for ky and axios are in test/apps/runtimes/. */

const PAGE = readFileSync('docs/use/routing.md', 'utf8').replaceAll('\r\n', '\n');

type Get = (id: string) => Promise<Response>;

/** Runs the first block under a heading. @returns one of its constants */
function recipe({ gateway, stock }: Service, heading: string, constant: string): unknown {
  const [, code = ''] = new RegExp(`## ${heading}\n[^]*?\`\`\`ts\n([^]*?)\`\`\``).exec(PAGE) ?? [];
  const scope = {
    ...zlib,
    json,
    network: gateway.network,
    orders: stock,
    process: { env: { ZONE: 'b' } },
    registry: (...[network, , ...rest]: Parameters<typeof registry>) =>
      registry(network, 'stock', ...rest),
  };
  const body = `{ ${ts.transpile(code.replace(/^import .*/gm, ''), { target: ts.ScriptTarget.ES2023 })}; return ${constant}; }`;
  return (compileFunction(body, [], { contextExtensions: [scope] }) as () => unknown)();
}

slow('the recipe for zones keeps calls in the zone until that is down', () =>
  withService(4, async (service) => {
    const { handles, repeat } = service;
    const orders = recipe(service, 'Keep calls in their zone', 'orders') as Registry<unknown>;
    assert.deepEqual(answering(await repeat(8, 0, () => orders.fetch('/'))), [2, 3]);
    await Promise.all(handles.slice(2).map((it) => it.withdraw()));
    assert.deepEqual(answering(await repeat(8, 0, () => orders.fetch('/'))), [0, 1]);
  }),
);

slow(
  'the recipe for a canary gives it its share, fails no GET when it breaks, and rolls back',
  () =>
    withService(4, async (service) => {
      const { backend, repeat, serve, tries } = service;
      const getCart = recipe(service, 'Send a share of the users to a canary', 'getCart') as Get;
      const visit = () => repeat(500, 20, (n) => getCart(`user ${n}`));
      const commands = PAGE.matchAll(/^npx networkdb set shop (\w+) (\w+) '(.*)'$/gm);
      const runCommand = async (): Promise<void> => {
        const [, table, key, value] = commands.next().value as string[];
        backend.network
          .table(table!, json(), { lifetime: 'network' })
          .set(key!, JSON.parse(value!));
        await backend.network.flush();
      };
      const canaryShare = async (): Promise<number> => shareOf(await visit(), ({ at }) => at === 0);

      assert.equal(await canaryShare(), 0.25);
      await runCommand();
      const share = await canaryShare();
      assert.ok(Math.abs(share - 0.1) < 0.04, `${share}`);
      serve((at) => [5, at === 0 ? 503 : 200]);
      assert.deepEqual(answering(await visit()), [1, 2, 3]);
      serve(() => [5]);
      await visit();
      assert.equal(await canaryShare(), share);

      await runCommand();
      serve(() => [5, 503]);
      tries.length = 0;
      await visit();
      assert.ok(!tries.includes(0));
    }),
);

slow(
  'the recipe for a canary survives visitors without an id, and a setting of another shape',
  () =>
    withService(4, async (service) => {
      const { backend, repeat } = service;
      const heading = 'Send a share of the users to a canary';
      const getCart = recipe(service, heading, 'getCart') as (id?: number) => Promise<Response>;
      const canaries = backend.network.table('canaries', json(), { lifetime: 'network' });
      canaries.set('orders', { version: 'v2', percent: 100 });
      await backend.network.flush();
      assert.deepEqual(answering(await repeat(6, 0, () => getCart())), [1, 2, 3]);
      assert.deepEqual(answering(await repeat(6, 0, () => getCart(17))), [0]);
      canaries.set('orders', null);
      await backend.network.flush();
      assert.deepEqual(answering(await repeat(8, 0, () => getCart(17))), [0, 1, 2, 3]);
    }),
);

test('the recipes for sticky sessions and for one version each use one instance', () =>
  withService(4, async (service) => {
    const getCart = recipe(service, 'Keep a user on one instance', 'getCart') as Get;
    const getInvoice = recipe(service, 'Call one version only', 'getInvoice') as Get;
    assert.equal(answering(await service.repeat(8, 0, () => getCart('ann'))).length, 1);
    assert.deepEqual(answering(await service.repeat(8, 0, () => getInvoice('17'))), [0]);
  }));
