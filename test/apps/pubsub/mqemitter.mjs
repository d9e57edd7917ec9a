// Runs mqemitter's own suite on the manual's driver, and then checks what that suite does not: a second member.
import assert from 'node:assert/strict';
import { after, test } from 'node:test';

import abstractTests from 'mqemitter/abstractTest.js';
import { NetworkDB } from 'networkdb';

import { NetworkEmitter } from './network-emitter.mjs';

const local = { bindAddress: '127.0.0.1', bindPort: 0 };
const [one, two] = [await NetworkDB.create(local), await NetworkDB.create(local)];
await two.join([`127.0.0.1:${one.localMember.port}`]);
const [here, there] = [await one.joinNetwork('mq'), await two.joinNetwork('mq')];
after(() => Promise.all([one.close(), two.close()]));

abstractTests({ test, builder: (options) => new NetworkEmitter(here, options) });

test('the emitting member hears a message by the next line, and another one in the same order', async () => {
  const [own, other] = [here, there].map((network) => new NetworkEmitter(network));
  const messages = ['order/placed', 'order/paid'].map((topic) => ({
    topic,
    payload: Buffer.from(topic),
  }));
  const [heardHere, heardThere] = [[], []];
  own.on('order/+', (message, done) => {
    if (heardHere.push(message) === 1) own.emit(messages[1]);
    done();
  });
  const arrived = new Promise((resolve) => {
    other.on('order/+', (message, done) => {
      if (heardThere.push(message) === 2) resolve();
      done();
    });
  });
  own.emit(messages[0]);
  assert.deepEqual(heardHere, messages);
  await arrived;
  assert.deepEqual([heardHere, heardThere], [messages, messages]);
});
