// Gives json() the validators of real libraries.
import assert from 'node:assert/strict';
import { inspect } from 'node:util';

import Ajv from 'ajv';
import { json, NetworkDB } from 'networkdb';
import * as v from 'valibot';
import * as yup from 'yup';
import { z } from 'zod';

const ajv = new Ajv({ strict: false });
const zod = z.object({ items: z.array(z.object({ price: z.number() })) });
const valibot = v.object({ items: v.array(v.object({ price: v.number() })) });
const item = { properties: { price: { type: 'number' } }, required: ['price'] };
const ORDERS = {
  ajv: ajv.compile({ properties: { items: { items: item } } }),
  yup: yup.object({ items: yup.array(yup.object({ price: yup.number().required() })) }),
  zod,
  valibot,
  'zod.union': z.union([zod, z.object({ lines: z.string() })]),
  'valibot.union': v.union([valibot, v.object({ lines: v.string() })]),
  'zod.parse': (value) => zod.parse(value),
  'valibot.parse': (value) => v.parse(valibot, value),
};

const lines = [];
const note = (fields) => lines.push(fields);
const logger = { debug() {}, info() {}, warn: note, error: note };
const db = await NetworkDB.create({ bindAddress: '127.0.0.1', bindPort: 0, logger });
const network = await db.joinNetwork('app');
for (const [name, schema] of Object.entries(ORDERS)) {
  const orders = network.table(name, json(schema));
  orders.set('good', { items: [{ price: 1 }] });
  assert.throws(() => orders.set('bad', { items: [{}] }), /the field items\.0\.price$/, name);
  network.table(name, json()).set('bad', { items: [{ price: 'hunter2' }] });
  assert.deepEqual([...orders.values()], [{ items: [{ price: 1 }] }], name);
  assert.equal(lines.find(({ table }) => table === name)?.field, 'items.0.price', name);
}
assert.doesNotMatch(inspect(lines, { depth: 9 }), /hunter2/);
for (const schema of [ajv.compile({ type: 'boolean' }), yup.boolean(), Boolean]) {
  const flags = network.table('flags', json(schema));
  flags.set('maintenance', false);
  assert.equal(flags.get('maintenance'), false);
}
const lookedUp = yup.string().test(async () => assert.fail('nobody would handle this rejection'));
for (const schema of [
  yup.object({ names: yup.array(lookedUp) }),
  yup.object().test(() => Promise.resolve(true)),
  ajv.compile({ $async: true }),
]) {
  const users = network.table('users', json(schema));
  assert.throws(() => users.set('key', { names: ['ann'] }), /must be synchronous/);
}
await db.close();
