import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { Write } from '../../../sim/campaign/promises/model.ts';
import { Model } from '../../../sim/campaign/promises/model.ts';

const at = { network: 'n', table: 't', key: 'k' };
const [a, b] = [{ name: 'a' }, { name: 'b' }];

function modelOf(...writes: readonly Partial<Write>[]): Model {
  const model = new Model();
  for (const write of writes) {
    model.wrote(at, { life: a, time: 1, isDeleted: false, value: 'v', ...write });
  }
  return model;
}

const allowed = (model: Model) => [...model.allowed('n', 't')][0]?.[1];

test('in the model the latest write wins, with ties broken by owner', () => {
  const value = (time: number, life = a) => ({ time, life, value: `${life.name}${time}` });
  const seen = (life: { name: string }, time: number) => [
    { owner: life.name, value: `${life.name}${time}` },
  ];
  assert.deepEqual(allowed(modelOf(value(2), value(1, b))), seen(a, 2));
  assert.deepEqual(allowed(modelOf(value(2), value(2, b))), seen(b, 2));
  assert.deepEqual(allowed(modelOf(value(2, b), value(2))), seen(b, 2));
  assert.deepEqual(allowed(modelOf(value(2), { ...value(3, b), isDeleted: true })), [null]);
});

test('the model drops the writes of a process that left or exited', () => {
  const left = modelOf({ time: 1 });
  left.left(a, 'n');
  assert.deepEqual(allowed(left), [null]);
  const other = modelOf({ time: 1 });
  other.left(a, 'm');
  assert.deepEqual(allowed(other), [{ owner: 'a', value: 'v' }]);
  const torn = modelOf({ time: 1 }, { time: 2, life: b });
  torn.ended(b);
  assert.deepEqual(allowed(torn), [null, { owner: 'a', value: 'v' }]);
  const again = { name: 'a' };
  const back = modelOf({ time: 9 });
  back.ended(a);
  back.wrote(at, { life: again, time: 1, isDeleted: false, value: 'new' });
  assert.deepEqual(allowed(back), [{ owner: 'a', value: 'new' }]);
});
