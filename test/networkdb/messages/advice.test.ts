// The advice about calls and messages, followed to its end.
import assert from 'node:assert/strict';

import { json, utf8 } from '../../../src/index.ts';
import type { Member } from '../../support/advice.ts';
import { restart, scenes, start, startPair, staysQuiet, warned } from '../../support/advice.ts';

const scene = scenes();

function payOf({ network }: Member) {
  return network.service('pay', { request: json(), reply: json() });
}

// @follows ERR_CALL_LOST
scene('a call that is lost: its handler has run, as the error says it may', async (world) => {
  const [a, b] = await startPair(world);
  let runs = 0;
  payOf(b).serve(async () => {
    runs += 1;
    await world.sleep(1);
    b.process.crash();
    return null;
  });
  await world.sleep(1_000);
  await assert.rejects(payOf(a).call(b.db.name, 1, { timeoutMs: 60_000 }), {
    code: 'ERR_CALL_LOST',
    message: /which may have run: call again only if running it twice does no harm/,
  });
  const next = await start(world, {}, { seed: a });
  payOf(next).serve(() => (runs += 1));
  assert.equal(await payOf(a).call(next.db.name, 1), 2);
});

// @follows ERR_CALL_REFUSED
scene('a service that nobody serves: once one does, the call runs once', async (world) => {
  const [a, b] = await startPair(world);
  await assert.rejects(payOf(a).callAny(1), {
    code: 'ERR_CALL_REFUSED',
    message: /no member serves it.*call again once one has called serve\(\)/,
  });
  let runs = 0;
  payOf(b).serve(() => (runs += 1));
  await world.sleep(1_000);
  assert.equal(await payOf(a).callAny(1), 1);
});

scene('a handler that hangs: it ends with the signal of its call', async (world) => {
  const [a, b] = await startPair(world);
  const call = (): Promise<void> =>
    assert.rejects(payOf(a).call(b.db.name, 1, { timeoutMs: 1_000 }), { code: 'ERR_TIMEOUT' });
  const hanging = Promise.withResolvers<null>();
  let heeds = false;
  payOf(b).serve((_, { signal }) =>
    heeds
      ? new Promise((resolve) => signal.addEventListener('abort', () => resolve(null)))
      : hanging.promise,
  );
  await call();
  await warned(world, b, /^WARN_LISTENER.*let it end when the signal of its call aborts/);
  hanging.resolve(null);
  heeds = true;
  await call();
  await staysQuiet(world, b, /^WARN_LISTENER/);
});

scene("a request beyond the receiver's limit: with the same limit, it passes", async (world) => {
  const seed = await start(world);
  const small = await start(world, { limits: { maxStreamMessageBytes: 2 ** 20 } }, { seed });
  const call = (server: Member): Promise<unknown> => {
    payOf(server).serve((request) => String(request).length);
    return payOf(seed).call(server.db.name, 'x'.repeat(2 ** 21));
  };
  await assert.rejects(call(small));
  await warned(world, small, /^WARN_LIMIT.*a call of the service pay .*all members the same limit/);
  assert.equal(await call(await restart(world, small, {}, { seed })), 2 ** 21);
});

// @follows ERR_SESSION_LOST
scene('messages that are lost: sent again, they arrive', async (world) => {
  const [a, b] = await startPair(world);
  const heard: string[] = [];
  await b.network.channel('news', utf8()).subscribe(({ message }) => void heard.push(message))
    .ready;
  const news = a.network.channel('news', utf8());
  await world.sleep(1_000);
  world.cut(a.process, b.process, 'both', 'streams');
  const report = 'x'.repeat(5 * 2 ** 20);
  await assert.rejects(news.publish(report), {
    code: 'ERR_SESSION_LOST',
    message: /Send them again if a duplicate does no harm/,
  });
  world.heal();
  await world.sleep(30_000);
  await news.publish(report);
  await world.until(() => heard.includes(report));
});

scene('a channel with two codecs: with the same one, messages arrive', async (world) => {
  const [a, b] = await startPair(world);
  const heard: unknown[] = [];
  const wrong = b.network
    .channel('news', json())
    .subscribe(({ message }) => void heard.push(message));
  await wrong.ready;
  await a.network.channel('news', utf8()).publish('first');
  await warned(world, b, /^WARN_USAGE.*was skipped.*open the channel with the same codec/);
  wrong.close();
  await b.network.channel('news', utf8()).subscribe(({ message }) => void heard.push(message))
    .ready;
  await a.network.channel('news', utf8()).publish('second');
  await staysQuiet(world, b, /^WARN_USAGE/);
  assert.deepEqual(heard, ['second']);
});

scene('a watch of all topics: opened with an empty list, it follows addTopic()', async (world) => {
  const member = await start(world);
  const news = member.network.channel('news', utf8());
  const firstOf = async (options: { topics?: [] }): Promise<unknown> => {
    const watch = news.watch({ local: true, ...options });
    await watch.addTopic('sport');
    for (const topic of ['weather', 'sport']) await news.publish(topic, { topics: [topic] });
    for await (const { message } of watch) return message;
    return undefined;
  };
  assert.equal(await firstOf({}), 'weather');
  await warned(world, member, /^WARN_USAGE.*reads all topics: open it with \{ topics: \[\] \}/);
  assert.equal(await firstOf({ topics: [] }), 'sport');
});
