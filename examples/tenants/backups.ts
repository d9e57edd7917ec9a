import { createReadStream, createWriteStream } from 'node:fs';
import { rename } from 'node:fs/promises';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { setTimeout as sleep } from 'node:timers/promises';

import type { NetworkDB } from 'networkdb';
import { cronCoordinator } from 'networkdb/cron';

import type { Controller } from './controller.ts';

/* Each tenant has a file for each day, in a folder that all hosts share. */

const DAY_MS = 86_400_000;

export function openBackups(db: NetworkDB, { visit }: Controller, folder: string) {
  const pathOf = (name: string, day: string): string => join(folder, `${name}.${day}.jsonl`);

  async function save(name: string, day: string): Promise<void> {
    const draft = `${pathOf(name, day)}.${db.name}.tmp`;
    // A host can export only the networks that it is on.
    await visit(name, ({ network }) =>
      pipeline(
        db.export({ network: network.name }),
        createWriteStream(draft, { mode: 0o600, flush: true }),
      ),
    );
    await rename(draft, pathOf(name, day));
  }

  /** Gives one tenant the policies that it had on that day, and no others. */
  function restore(name: string, day: string) {
    return visit(name, ({ network }) =>
      db.import(createReadStream(pathOf(name, day)), { network: network.name, prune: true }),
    );
  }

  /** Run this on every host. At midnight UTC, one of them saves all tenants. It ends with the signal. */
  async function saveNightly(
    tenants: () => Iterable<string>,
    signal: AbortSignal,
    everyMs = DAY_MS,
  ): Promise<void> {
    const coordinator = cronCoordinator(await db.joinNetwork('hosts'));
    const saveAll = async (): Promise<void> => {
      const day = new Date().toISOString().slice(0, 10);
      const errors: unknown[] = [];
      // One tenant's trouble must not cost the others their backups.
      for (const name of tenants())
        await save(name, day).catch((error: unknown) => errors.push(error));
      if (errors.length > 0) throw new AggregateError(errors, 'some tenants have no backup');
    };
    while (await sleep(everyMs - (Date.now() % everyMs), true, { signal }).catch(() => false))
      await coordinator.run('backup', saveAll, { everyMs }).catch(console.error);
  }

  return { saveNightly, restore };
}
