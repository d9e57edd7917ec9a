// The advice about calls and messages, followed to its end.
import assert from 'node:assert/strict';

import { bytes, json, utf8 } from '../../../src/index.ts';
import type { Member } from '../../support/advice.ts';
import {
  neverWarns,
  restart,
  scenes,
  start,
  startPair,
  staysQuiet,
  warned,
} from '../../support/advice.ts';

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

scene(
  'a stop before the replies are sent: after a drain and their end, all arrive',
  async (world) => {
    const caller = await start(world);
    const imagesOf = ({ network }: Member) => network.service('images', bytes);
    const lostBy = async (server: Member, isDrained: boolean): Promise<number> => {
      imagesOf(server).serve(() => new Uint8Array(2 ** 20));
      await world.sleep(1_000);
      world.network.setBandwidth(server.process.host, 300_000);
      const call = () =>
        imagesOf(caller).call(server.db.name, Uint8Array.of(1), { timeoutMs: 90_000 });
      const calls = Promise.allSettled(Array.from({ length: 12 }, call));
      await world.sleep(500);
      if (isDrained) {
        server.db.drain();
        await calls;
      }
      await server.db.stop();
      return (await calls).filter(({ status }) => status === 'rejected').length;
    };
    const hasty = await start(world, { compression: false }, { seed: caller });
    assert.notEqual(await lostBy(hasty, false), 0);
    await warned(
      world,
      hasty,
      /^WARN_LIMIT.*all its replies.*drain it and let its calls end before/,
    );
    assert.equal(
      await lostBy(await start(world, { compression: false }, { seed: caller }), true),
      0,
    );
  },
);

scene('a call to a member that runs too many: another member answers it', async (world) => {
  const [a, b] = await startPair(world);
  const spare = await start(world, {}, { seed: a });
  const uploadsOf = ({ network }: Member) => network.service('uploads', bytes);
  const stuck = Promise.withResolvers<Uint8Array>();
  uploadsOf(b).serve(() => stuck.promise);
  uploadsOf(spare).serve(() => Uint8Array.of(1));
  await world.sleep(1_000);
  const call = ({ db }: Member) => uploadsOf(a).call(db.name, new Uint8Array(2 ** 20));
  const running = Array.from({ length: 64 }, () => call(b).catch(() => undefined));
  await world.sleep(5_000);
  await assert.rejects(call(b), /runs too many calls, so call again later, or call another member/);
  await warned(world, b, /^WARN_LIMIT.*as busy.*make it quicker, or serve it on more members/);
  assert.deepEqual([...(await call(spare))], [1]);
  stuck.resolve(Uint8Array.of(2));
  await Promise.all(running);
  assert.deepEqual([...(await call(b))], [2]);
});

scene('a watch that pauses too long: a new one that is read gets all', async (world) => {
  const [a, b] = await startPair(world);
  const [sender, reader] = [a, b].map(({ network }) => network.channel('news', utf8()));
  const readAfter = async (pauseMs: number): Promise<void> => {
    const watch = reader!.watch();
    await watch.ready;
    const sending = (async () => {
      for (let left = 30; left > 0; left -= 1) await sender!.publish('x'.repeat(100_000));
    })();
    await world.sleep(pauseMs);
    let heard = 0;
    for await (const { message } of watch) if ((heard += message.length) === 3_000_000) break;
    await sending;
  };
  await assert.rejects(
    readAfter(120_000),
    /lost messages: open a new one, and read it without long/,
  );
  await readAfter(100);
});

scene('a subscription that lags: with each publish() awaited, it loses nothing', async (world) => {
  const member = await start(world);
  const news = member.network.channel('news', bytes);
  let heard = 0;
  await news.subscribe(() => (heard += 1), { local: true }).ready;
  const large = new Uint8Array(2 ** 24);
  const messages = Array.from({ length: 6 }, () => large);
  await Promise.all(messages.map((it) => news.publish(it)));
  await warned(world, member, /^WARN_LIMIT.*has lost messages: await each publish\(\)/);
  assert.ok(heard < messages.length);
  heard = 0;
  member.warnings.length = 0;
  await world.sleep(120_000);
  for (const message of messages) await news.publish(message);
  await neverWarns(world, member, /^WARN_LIMIT/);
  assert.equal(heard, messages.length);
});
