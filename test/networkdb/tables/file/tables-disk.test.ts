// The tables file on a failing disk: power loss at any byte, and a full disk.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { asKeyspace, NO_BYTES } from '../../../../src/codec/index.ts';
import { TablesFile } from '../../../../src/networkdb/tables/file/tables-file.ts';
import type { Clock, FileStore } from '../../../../src/runtime/index.ts';
import { TransportError } from '../../../../src/runtime/index.ts';
import { MemoryFiles, VirtualClock } from '../../../../src/simulator/index.ts';
import type { FakeNode } from '../../../../testkit/peers/fake-membership.ts';
import { idleEngine } from '../../../../testkit/peers/fake-membership.ts';
import { PLAIN } from '../../../../testkit/plain-write.ts';
import { slow, smallOr } from '../../../support/slow.ts';

const PATH = '/data/tables';

/** A disk that loses power after `left` more characters. */
class Disk extends MemoryFiles {
  left = Infinity;
  /** When set, writes fail with ENOSPC and appends are cut short. */
  isFull = false;

  override store(clock: Clock): FileStore {
    const store = super.store(clock);
    const full = (path: string): TransportError =>
      new TransportError('ERR_FILE', `cannot write ${path}: ENOSPC: no space left on device`);
    const arrives = (text: string): string => {
      const part = text.slice(0, this.left);
      this.left -= part.length;
      return part;
    };
    // No lock: the processes of these tests never end.
    return {
      read: (path, done) => store.read(path, done),
      append: (path, text, done) => {
        const part = this.isFull ? text.slice(0, 20) : arrives(text);
        store.append(path, part, () => {
          if (part === text) done(null);
          else if (this.isFull) done(full(path));
        });
      },
      write: (path, text, done) => {
        if (this.isFull) clock.schedule(0, () => done(full(path)));
        else if (arrives(text) === text) store.write(path, text, done);
      },
    };
  }
}

/** A minimal stand-in for a member that persists its entries in the file. */
class Process {
  readonly #clock = new VirtualClock();
  readonly #engine = idleEngine(this.#clock);
  readonly #file: TablesFile;

  private constructor(disk: Disk) {
    this.#file = new TablesFile(this.#engine.state, disk.store(this.#clock), PATH, NO_BYTES);
  }

  static async start(disk: Disk): Promise<Process> {
    const process = new Process(disk);
    const opening = { isOver: false };
    void process.#file.open().then(() => (opening.isOver = true));
    for (let turn = 0; turn < 100 && !opening.isOver && disk.left > 0; turn += 1) {
      await process.run(1);
    }
    process.#file.start();
    return process;
  }

  async run(ms: number): Promise<void> {
    for (let turn = 0; turn < ms; turn += 250) {
      for (let step = 0; step < 8; step += 1) {
        this.#clock.runFor(step === 0 ? 250 : 0);
        await new Promise(setImmediate);
      }
    }
  }

  /** @param value - null deletes the key */
  set(key: string, value: string | null, time: number): void {
    const address = { keyspace: asKeyspace('prod\0'), table: 'flags', key };
    const version = { ...PLAIN, owner: 'a', time, isDeleted: value === null, value: value ?? '' };
    this.#engine.state.replica.restore({ address, version });
  }

  /** Keys and the times of their last writes, deletes included. */
  get times(): ReadonlyMap<string, number> {
    return new Map(
      [...this.#engine.state.store.lastingEntries()].map(({ key, time }) => [key, time]),
    );
  }

  get live(): Record<string, string> {
    const live = [...this.#engine.state.store.lastingEntries()].filter(
      ({ isDeleted }) => !isDeleted,
    );
    return Object.fromEntries(live.map(({ key, value }) => [key, String(value)]));
  }

  get warnings(): string[] {
    return (this.#engine.state.membership as FakeNode).warnings.map(({ message }) => message);
  }
}

slow(
  'after a power loss at any byte, a restart recovers all completed writes and can write again',
  async () => {
    let cuts = 0;
    for (let isCut = true; isCut; cuts += smallOr(11, 1)) {
      const disk = new Disk();
      disk.left = cuts;
      let written: ReadonlyMap<string, number> = new Map();
      let time = 0;
      for (let life = 0; life < 2 && disk.left > 0; life += 1) {
        const process = await Process.start(disk);
        for (let round = 0; round < 3 && disk.left > 0; round += 1) {
          process.set(`key-${round}`, `${life}`, (time += 1));
          process.set('often', `${time}`, (time += 1));
          process.set('gone', round === 1 ? null : 'x', (time += 1));
          await process.run(1_000);
          if (disk.left > 0) written = process.times;
        }
      }
      isCut = disk.left === 0;
      disk.left = Infinity;
      const next = await Process.start(disk);
      for (const [key, least] of written) {
        const found = next.times.get(key) ?? -1;
        assert.ok(found >= least && found <= time, `${key}, cut after ${cuts} characters`);
      }
      next.set('next', 'y', time + 1);
      await next.run(1_000);
      const last = await Process.start(disk);
      assert.deepEqual(last.live, next.live, `cut after ${cuts} characters`);
      assert.deepEqual(last.warnings, [], 'the first restart repairs the file');
    }
    assert.ok(cuts > 500, `${cuts} cuts`);
  },
);

test('on a full disk, changes stay in memory with a warning until space is available', async () => {
  const disk = new Disk();
  const process = await Process.start(disk);
  process.set('a', '1', 1);
  await process.run(1_000);
  disk.isFull = true;
  process.set('a', '2', 2);
  process.set('b', '2', 3);
  await process.run(12_000);
  assert.equal(process.warnings.length, 1);
  assert.match(process.warnings[0] ?? '', /\/data\/tables: ENOSPC: .*; changes are kept in memory/);
  // Another process can still start from the file.
  const other = await Process.start(disk);
  await other.run(1_000);
  assert.deepEqual(other.live, { a: '1' });
  assert.match(
    other.warnings.at(-1) ?? '',
    /ENOSPC: .*; the file was not compacted and still has outdated values/,
  );
  disk.isFull = false;
  await process.run(5_000);
  assert.deepEqual((await Process.start(disk)).live, { a: '2', b: '2' });
});
