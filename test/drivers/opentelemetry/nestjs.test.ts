import assert from 'node:assert/strict';

import { slow } from '../../support/slow.ts';
import { traced } from './scene.ts';

slow("spans show Nest's failures, and no stream that its client has left", async () => {
  const { NetworkClient, NetworkServer } = await import('../../../src/drivers/nestjs/index.ts');
  const rxjs = await import('rxjs');
  await traced(async ({ api, networks: [a, b], spans, world }) => {
    const [client, server] = [new NetworkClient(a), new NetworkServer(b)];
    const warnings: unknown[] = [];
    for (const { db } of world.nodes) db.on('warning', (warning) => warnings.push(warning));
    server.addHandler('broken', async () => rxjs.throwError(() => ({ message: 'sold out' })));
    server.addHandler('private', async () => rxjs.throwError(() => ({ card: 4242 })));
    server.addHandler('endless', async () => rxjs.NEVER.pipe(rxjs.startWith(1, 2)));
    server.addHandler('short', async () => rxjs.of(1, 2, { err: 3 }));
    server.addHandler('silent', async () => rxjs.NEVER);
    await new Promise((resolve) => server.listen(resolve));
    const failures = async (stream: ReturnType<typeof client.send>): Promise<string> => {
      spans.length = 0;
      stream.pipe(rxjs.takeUntil(world.sleep(500))).subscribe({ error: () => undefined });
      await world.sleep(1_000);
      assert.ok(spans.some(({ name }) => !name.endsWith('answers')));
      return spans
        .filter(({ status }) => status.code === api.SpanStatusCode.ERROR)
        .map(({ kind, status }) => `${api.SpanKind[kind]} ${status.message!}`)
        .sort()
        .join('\n');
    };
    assert.match(await failures(client.send('broken', 1)), /^CLIENT .*sold out\nSERVER sold out$/);
    assert.equal(await failures(client.emit('broken', 1)), 'CONSUMER sold out');
    assert.equal(await failures(client.emit('private', 1)), 'CONSUMER the Nest handler failed');
    assert.match(await failures(client.send('absent', 1)), /^CLIENT .*absent.*no server.*$/);
    assert.match(await failures(client.send('silent', 1)), /^CLIENT .*\nSERVER .*$/);
    for (const pattern of ['endless', 'short']) {
      assert.equal(await failures(client.send(pattern, 1).pipe(rxjs.take(1))), '');
      assert.equal(await failures(client.send(pattern, 1)), '');
    }
    assert.deepEqual(warnings, []);
  });
});
