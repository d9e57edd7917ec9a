import { Cache } from '@nestjs/cache-manager';
import { Test } from '@nestjs/testing';
import type { JoinedCluster } from 'networkdb';
import { NetworkServer } from 'networkdb/nestjs';
import request from 'supertest';

import { AppModule } from '../src/app.module';

it.each(['first', 'second'])(
  'gives the %s test a cluster and a cache of its own',
  async (name) => {
    const module = await Test.createTestingModule({ imports: [AppModule] }).compile();
    const app = module.createNestApplication();
    const { db, network } = app.get<JoinedCluster>('CLUSTER');
    const warnings: string[] = [];
    db.on('warning', ({ code }) => warnings.push(code));
    try {
      app.connectMicroservice({ strategy: new NetworkServer(network) });
      await app.init();
      await app.startAllMicroservices();
      await app.listen(0, '127.0.0.1');
      await request(app.getHttpServer())
        .get('/price')
        .expect({ product: 'lamp', price: 12, from: process.pid });
      expect(db.members()).toHaveLength(1);
      for (const loaded of [name, 'loaded twice'])
        expect(await app.get(Cache).wrap('test', () => ({ loaded }))).toEqual({ loaded: name });
      const keys: unknown[] = [];
      for await (const [key] of app.get(Cache).stores[0].iterator!(undefined)) keys.push(key);
      expect(keys).toEqual(['/price', 'test']);
    } finally {
      await app.close();
    }
    expect(db.node.isOpen).toBe(false);
    expect(warnings).not.toContain('WARN_LASTING_LOST');
  },
  60_000,
);

it('keeps two modules apart that are open at once', async () => {
  const compile = () => Test.createTestingModule({ imports: [AppModule] }).compile();
  const [first, second] = [await compile(), await compile()];
  try {
    await first.get(Cache).set('owner', 'first');
    expect(await second.get(Cache).get('owner')).toBeUndefined();
  } finally {
    await Promise.all([first.close(), second.close()]);
  }
}, 60_000);
