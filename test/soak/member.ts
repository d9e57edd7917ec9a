import { setTimeout as sleep } from 'node:timers/promises';

import type { Told as Event } from '../../sim/campaign/history/events.ts';
import { TODAY } from '../../testkit/released-program.ts';
import { arrive, perform, useEverything } from '../../sim/campaign/service/acts.ts';
import { outcomeOf } from '../../sim/campaign/service/caller.ts';
import { Service } from '../../sim/campaign/service/service.ts';
import { cronCoordinator } from '../../src/add-ons/cron/index.ts';
import { rateLimiter } from '../../src/add-ons/rate-limit/index.ts';
import { NetworkDB } from '../../src/index.ts';
import type { Answer, Order, Start, Told } from './messages.ts';
import { NETWORK, sharedNow } from './messages.ts';

/* One member of the soak: the campaign's service in a real process. It sends its history to `main.ts`. */

function tell(told: Told): void {
  if (process.connected) process.send?.(told);
}

async function start(order: Start): Promise<Service> {
  const { name, life, port, seeds, key, tablesFile, workload, draw } = order;
  const record = (event: Event): void => {
    tell({ kind: 'event', event: { ...event, life, atMs: sharedNow() } });
  };
  record({ kind: 'start', name, release: TODAY, disk: tablesFile });
  const db = await NetworkDB.create({
    ...{ nodeName: name, bindAddress: '127.0.0.1', bindPort: port },
    encryption: { keys: [key] },
    tables: { file: tablesFile },
  });
  db.on('fail', (member) => tell({ kind: 'fail', member: member.name }));
  const started = new Service({
    db,
    life,
    release: TODAY,
    rateLimiter,
    workload,
    cronCoordinator,
    record,
    sleep,
  });
  if (seeds.length > 0) await db.join(seeds);
  record({ kind: 'member' });
  await arrive(started, NETWORK, draw);
  return started;
}

async function obey(service: Service, order: Order): Promise<Answer> {
  const { db } = service.caller;
  switch (order.kind) {
    case 'start':
      return { port: db.localMember.port };
    case 'measure': {
      globalThis.gc?.();
      const { heapUsed: heapBytes, rss: rssBytes } = process.memoryUsage();
      return { heapBytes, rssBytes };
    }
    case 'act':
      perform(service, order.act, order.draws);
      break;
    case 'read':
      service.read(order.why);
      break;
    case 'schedule':
      service.notePeers();
      void service.site(NETWORK)?.schedule(order.run);
      break;
    case 'finalRound':
      useEverything(service);
      break;
    case 'rotate':
      void outcomeOf(db.rotateKey({ revoke: false }));
      break;
    case 'leave':
      await service.leave();
      break;
    case 'close':
      await service.close();
  }
  return {};
}

let running: Promise<Service> | undefined;

process.on('message', (order: Order) => {
  if (order.kind === 'start') running = start(order);
  void running?.then(async (service) => {
    tell({ kind: 'done', order: order.kind, ...(await obey(service, order)) });
  });
});
process.on('disconnect', () => process.exit(1));
