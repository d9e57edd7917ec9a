// Each test shows what one rule of the balancer is for, and fails without that rule.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { slow } from '../../support/slow.ts';
import type { Backend, Service } from './service-of.ts';
import { shareOf, withService } from './service-of.ts';

const inA = ({ zone }: Backend): boolean => zone === 'a';

function blamed({ stock }: Service): number {
  return stock.stats().reduce((sum, { failures }) => sum + failures, 0);
}

slow('long polls that clients leave on all instances alike count against none', () =>
  withService(2, async (service) => {
    const { repeat, serve, stock, world } = service;
    await repeat(300, 100, (n) => {
      const client = new AbortController();
      void world.sleep(1_000).then(() => client.abort());
      serve(() => [n % 4 < 2 ? 10 : 60_000]);
      return stock.fetch('/', { only: ({ at }) => at === n % 2, signal: client.signal });
    });
    assert.ok(blamed(service) < 15, `${blamed(service)}`);
  }),
);

test('a throttled key counts once, although its limit lets some calls through', () =>
  withService(1, async (service) => {
    await service.stock.fetch('/');
    await service.repeat(90, 0, (n) => {
      service.serve(() => [10, n % 3 === 2 ? 200 : 429]);
      return service.stock.fetch('/', { affinity: 'bot' });
    });
    assert.equal(blamed(service), 1);
  }));

slow('the only key of an instance leaves it when it breaks', () =>
  withService(2, async ({ repeat, serve, stock, tries }) => {
    const write = (): Promise<Response> => stock.fetch('/', { method: 'POST', affinity: 'ann' });
    await repeat(10, 100, write);
    serve((at) => [10, at === tries[0] ? 500 : 200]);
    const lost = shareOf(await repeat(200, 200, write), ({ status }) => status === 500);
    assert.ok(lost < 0.15, `${lost}`);
  }),
);

slow('a request that every instance refuses counts only against the first', () =>
  withService(3, async (service) => {
    service.serve(() => [10, 503]);
    await service.stock.fetch('/');
    assert.deepEqual([service.tries.length, blamed(service)], [3, 1]);
  }),
);

slow('routed calls leave a busy instance that hangs on one route after the first timeouts', () =>
  withService(2, async ({ random, repeat, serve, stock, timeout }) => {
    serve((at) => [at === 0 && random() < 0.55 ? 60_000 : 15]);
    const call = (): Promise<Response> => stock.fetch('/', { prefer: inA, signal: timeout(3_000) });
    const lost = shareOf(await repeat(2_000, 20, call), ({ status }) => status === 0);
    assert.ok(lost < 0.08, `${lost}`);
  }),
);

test('a key that fails anywhere does not count against an idle instance that gets its retries', () =>
  withService(2, async (service) => {
    const { repeat, stock } = service;
    globalThis.fetch = (url) =>
      (url as string).endsWith('/crash')
        ? Promise.reject(new TypeError('fetch failed'))
        : Promise.resolve(new Response());
    await repeat(40, 100, (n) =>
      stock.fetch(n % 2 ? '/crash' : '/', { prefer: inA, affinity: `${n % 2}` }),
    );
    assert.equal(blamed(service), 1);
  }));

slow("one user's slow requests move few other calls off a preferred instance", () =>
  withService(2, async ({ repeat, serve, stock, world }) => {
    const call = (): Promise<Response> => stock.fetch('/', { prefer: inA });
    await repeat(20, 0, call);
    serve(() => [20_000]);
    const reports = repeat(12, 1, call);
    await world.sleep(1_000);
    serve(() => [10]);
    const moved = shareOf(await repeat(100, 100, call), ({ at }) => at === 1);
    await reports;
    assert.ok(moved < 0.2, `${moved}`);
  }),
);

slow('the third try leaves a preferred zone in which two instances have refused the request', () =>
  withService(6, async ({ serve, stock }) => {
    serve((at) => [10, at < 3 ? 503 : 200]);
    assert.equal((await stock.fetch('/', { prefer: inA })).status, 200);
  }),
);

slow('long polls that end together do not make their instance slow', () =>
  withService(2, async ({ repeat, serve, stock, world }) => {
    const onFirst = (): Promise<Response> => stock.fetch('/', { only: ({ at }) => at === 0 });
    await repeat(200, 0, () => stock.fetch('/'));
    serve(() => [1_000]);
    const polls = repeat(3, 1, onFirst);
    await world.sleep(10);
    serve(() => [10]);
    await Promise.all([onFirst(), polls]);
    const share = shareOf(await repeat(20, 0, () => stock.fetch('/')), ({ at }) => at === 0);
    assert.equal(share, 0.5);
  }),
);

slow('retries of requests that fail anywhere do not keep a recovered instance ejected', () =>
  withService(2, async ({ repeat, serve, stock }) => {
    await repeat(20, 0, () => stock.fetch('/'));
    serve((at) => [10, at === 0 ? 500 : 200]);
    await repeat(2, 0, () => stock.fetch('/'));
    const answers = await repeat(200, 0, (n) => {
      serve(() => [10, n % 10 === 0 ? 503 : 200]);
      return stock.fetch('/');
    });
    const share = shareOf(answers, ({ at, status }) => at === 0 && status === 200);
    assert.ok(share > 0.3, `${share}`);
  }),
);

slow('a GET gets past two instances that had frozen before it came', async () => {
  const counts: number[] = [];
  // The second gets no try if its probe fails together with that of the first.
  for (const startMs of [0, 1_000, 2_000]) {
    await withService(3, async ({ backends, serve, stock, timeout, world }) => {
      await world.sleep(startMs);
      serve((at) => [at < 2 ? 60_000 : 10]);
      for (const frozen of [0, 1]) {
        backends[frozen]!.node.pause(60_000);
        void stock.fetch('/', { method: 'POST', only: ({ at }) => at === frozen });
      }
      await world.sleep(10);
      const tried: number[] = [];
      await stock.fetch('/', {
        prefer: ({ at }) => at < 2,
        onTry: ({ value }) => void tried.push(value.at),
        signal: timeout(20_000),
      });
      assert.equal(tried.at(-1), 2);
      counts.push(tried.length);
    });
  }
  assert.ok(counts.includes(3), counts.join());
});

test('an error of run() for a redirect or a 304 is no failure, unlike one for a 200', () =>
  withService(1, async ({ stock }) => {
    const failures: number[] = [];
    for (const status of [302, 304, 200]) {
      const error = Object.assign(new Error('from the client'), { response: { status } });
      await assert.rejects(
        stock.run(() => Promise.reject(error)),
        error,
      );
      failures.push(stock.stats()[0]!.failures);
    }
    assert.deepEqual(failures, [0, 0, 1]);
  }));

for (const noise of ['early aborts', 'a failing key', 'a route that answers 503'] as const)
  slow(`calls leave a preferred instance that is half broken, beside ${noise}`, () =>
    withService(2, async ({ random, repeat, serve, stock, world }) => {
      const makeNoise = (): Promise<Response> => {
        const client = new AbortController();
        if (noise === 'early aborts') void world.sleep(2).then(() => client.abort());
        serve(() => [5, noise === 'a failing key' ? 500 : 503]);
        const affinity = noise === 'a failing key' ? 'bot' : null;
        return stock.fetch('/', { prefer: inA, affinity, signal: client.signal });
      };
      const every = noise === 'a route that answers 503' ? 8 : 2;
      const answers = await repeat(1_200, 10, (n) => {
        if (n % every === 0) return makeNoise();
        serve((at) => [5, n > 400 && at === 0 && random() < 0.7 ? 500 : 200]);
        return stock.fetch('/', { method: 'POST', prefer: inA });
      });
      const judged = answers.filter((_, n) => n > 400 && n % every > 0);
      const lost = shareOf(judged, ({ status }) => status === 500);
      assert.ok(lost < 0.05, `${lost}`);
    }),
  );

slow('keys rarely try instances whose checks and calls both fail', () =>
  withService(3, async ({ repeat, serve, sick, stock, world }) => {
    sick.add(0).add(1);
    await world.sleep(5_000);
    serve((at) => [10, at < 2 ? 500 : 200]);
    const answers = await repeat(2_000, 50, (n) =>
      stock.fetch('/', { method: 'POST', affinity: `${n}` }),
    );
    const lost = answers.filter(({ status }) => status === 500).length;
    assert.ok(lost < 25, `${lost}`);
  }),
);

slow('no key moves when all instances break at once', () =>
  withService(4, async ({ repeat, serve, stock }) => {
    const write = (n: number): Promise<Response> =>
      stock.fetch('/', { method: 'POST', affinity: `${n % 200}` });
    const homes = await repeat(200, 0, write);
    serve(() => [10, 500]);
    const answers = await repeat(200, 0, write);
    assert.equal(
      shareOf(answers, ({ at }, n) => at !== homes[n]!.at),
      0,
    );
  }),
);

slow('few keys move while clients without a lasting key get errors on all instances', () =>
  withService(5, async ({ random, repeat, serve, stock }) => {
    const write = (affinity: string): Promise<Response> =>
      stock.fetch('/', { method: 'POST', affinity });
    const homes = await repeat(50, 0, (n) => write(`user ${n}`));
    const answers = await repeat(3_000, 0, (n) => {
      const isGuest = random() < 0.45;
      serve(() => [20, isGuest ? 500 : 200]);
      return write(isGuest ? `guest ${n}` : `user ${n % 50}`);
    });
    const moved = answers.filter(({ at, status }, n) => status === 200 && at !== homes[n % 50]!.at);
    assert.ok(moved.length < 6, `${moved.length}`);
  }),
);
