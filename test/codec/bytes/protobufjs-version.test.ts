import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';

import $protobuf from 'protobufjs/minimal.js';

import { OLDEST_PROTOBUFJS } from '../../../src/codec/bytes/protobufjs-version.ts';
import { simulate } from '../../../src/simulator/index.ts';

test('a node refuses to start with a protobufjs that lacks a method, and names it', async () => {
  const { prototype } = $protobuf.Reader;
  const size = Object.getOwnPropertyDescriptor(prototype, 'size')!;
  await simulate({}, async (world) => {
    Reflect.deleteProperty(prototype, 'size');
    try {
      await assert.rejects(world.spawn(), {
        code: 'ERR_CONFIG_INVALID',
        message: /protobufjs: must be version 8\.8\.1 or a later .*overrides.*Reader\.size/,
      });
    } finally {
      Object.defineProperty(prototype, 'size', size);
    }
  });
});

test('the refusal names the version of protobufjs that package.json asks for', () => {
  const { dependencies } = JSON.parse(readFileSync('package.json', 'utf8')) as {
    dependencies: Record<string, string>;
  };
  assert.equal(dependencies['protobufjs'], `^${OLDEST_PROTOBUFJS}`);
});
