import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import type { TestContext } from 'node:test';
import { test } from 'node:test';

import $protobuf from 'protobufjs/minimal.js';

import { OLDEST_PROTOBUFJS } from '../../../src/codec/bytes/protobufjs-version.ts';
import { simulate } from '../../../src/simulator/index.ts';
import { MemberCluster } from '../../../testkit/memberlists.ts';

/** Imitates an older protobufjs until the test ends. */
function removeMethod(t: TestContext): void {
  const { prototype } = $protobuf.Reader;
  const size = Object.getOwnPropertyDescriptor(prototype, 'size')!;
  Reflect.deleteProperty(prototype, 'size');
  t.after(() => Object.defineProperty(prototype, 'size', size));
}

const REFUSAL = {
  code: 'ERR_CONFIG_INVALID',
  message: /protobufjs: must be version 8\.8\.1 or a later .*overrides.*Reader\.size/,
};

test('on either wire, a node refuses to start with a protobufjs that lacks a method, and names it', async (t) => {
  removeMethod(t);
  await simulate({}, async (world) => {
    for (const wire of ['protobuf', 'memberlist'] as const)
      await assert.rejects(world.spawn({ config: { wire } }), REFUSAL);
  });
});

test("a bare Memberlist refuses such a protobufjs on its own wire, and runs with it on Go's", async (t) => {
  removeMethod(t);
  const cluster = new MemberCluster();
  await assert.rejects(cluster.spawn({ wire: 'protobuf' }), REFUSAL);
  const seed = await cluster.spawn({ wire: 'memberlist', nodeName: 'n'.repeat(128) });
  const { member } = await cluster.spawn({ wire: 'memberlist' });
  await cluster.settle(member.join([seed.host]));
  assert.equal(member.members().length, 2);
  await cluster.close();
});

test('the refusal names the version of protobufjs that package.json asks for', () => {
  const { dependencies } = JSON.parse(readFileSync('package.json', 'utf8')) as {
    dependencies: Record<string, string>;
  };
  assert.equal(dependencies['protobufjs'], `^${OLDEST_PROTOBUFJS}`);
});
