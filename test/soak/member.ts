import { createHash } from 'node:crypto';
import { setTimeout as wait } from 'node:timers/promises';

import type { Table } from '../../src/index.ts';
import { json, NetworkDB } from '../../src/index.ts';
import type { Order, Told } from './messages.ts';

/*
 * One member of the soak: a process that writes all the time, follows the table in a watch, and does what
 * `main.ts` asks.
 */

const WRITE_EVERY_MS = 200;
const OWN_KEYS = 200;
const SHARED_KEYS = 20;

let db: NetworkDB | null = null;
let table: Table<number> | null = null;
let isResting = false;
/** The table as rebuilt from watch events. */
const watched = new Map<string, number>();

function tell(told: Told): void {
  process.send?.(told);
}

async function follow(source: Table<number>): Promise<void> {
  for await (const change of source.watch({ local: true, overflow: 'resync' })) {
    if (change.kind === 'resync') watched.clear();
    else if (change.kind === 'delete') watched.delete(change.key);
    else watched.set(change.key, change.value);
  }
}

async function write(target: Table<number>, name: string): Promise<void> {
  for (let count = 0; !isResting; count += 1) {
    const key = `${name}/${count % OWN_KEYS}`;
    if (count % 3 === 2) target.set(`shared/${count % SHARED_KEYS}`, count);
    else if (count % 7 === 6 && target.has(key)) target.delete(key);
    else target.set(key, count);
    await wait(WRITE_EVERY_MS);
  }
}

async function start(order: Extract<Order, { kind: 'start' }>): Promise<void> {
  const { name, port, seeds, keys } = order;
  db = await NetworkDB.create({
    nodeName: name,
    bindAddress: '127.0.0.1',
    bindPort: port,
    encryption: { keys },
  });
  db.on('fail', (member) => {
    tell({ kind: 'fail', member: member.name });
  });
  // A seed may have been killed a moment ago.
  while (seeds.length > 0) {
    const isJoined = await db.join(seeds).then(
      () => true,
      () => false,
    );
    if (isJoined) break;
    await wait(500);
  }
  table = (await db.joinNetwork('soak')).table('numbers', json<number>());
  void follow(table);
  tell({ kind: 'started', port: db.localMember.port });
  void write(table, name);
}

function digest(entries: Iterable<readonly [string, number]>): string {
  const text = JSON.stringify([...entries].sort(([a], [b]) => (a < b ? -1 : 1)));
  return createHash('sha256').update(text).digest('hex').slice(0, 16);
}

function sample(): void {
  if (db === null || table === null) return;
  globalThis.gc?.();
  const entries = [...table.entries()].map(({ key, value }) => [key, value] as const);
  const { heapUsed: heapBytes, rss: rssBytes } = process.memoryUsage();
  tell({
    kind: 'sample',
    members: db.members().map(({ name }) => name),
    table: digest(entries),
    watched: digest(watched),
    entries: entries.length,
    heapBytes,
    rssBytes,
  });
}

async function obey(order: Order): Promise<void> {
  switch (order.kind) {
    case 'start':
      return start(order);
    case 'key':
      db?.keyring[order.step](order.key);
      return;
    case 'rest':
      isResting = true;
      return;
    case 'sample':
      sample();
      return;
    case 'leave':
      isResting = true;
      await db?.leave().catch(() => undefined);
      await db?.close();
      process.disconnect();
  }
}

process.on('message', (order: Order) => void obey(order));
process.on('disconnect', () => {
  if (db === null || !isResting) process.exit(1);
});
