// Tests the checks and counts of the benchmark against the npm package swim, using fake members.
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';

import type { Figures } from '../../benchmarks/framework/bench.ts';
import type { Cost, MemberNode, View } from '../../benchmarks/swim/node.ts';
import { FIRST_METADATA } from '../../benchmarks/swim/node.ts';
import type { Pace } from '../../benchmarks/swim/cluster-play.ts';
import { playClusters } from '../../benchmarks/swim/cluster-play.ts';
import { SWIM_ROWS } from '../../benchmarks/swim/rows.ts';

const INSTALL = new URL('../../benchmarks/swim/install.js', import.meta.url).href;
const PACE: Pace = { settleMs: 0, idleMs: 2, watchMs: 2, waitTimeoutMs: 40, stallsMs: [2] };

type Fault =
  'nobody hears' | 'wrong metadata' | 'no news' | 'news too early' | 'silence' | 'blame' | 'no end';

/** A member that sees all changes instantly. */
class FakeNode implements MemberNode {
  readonly name: string;
  readonly #cluster: FakeNode[];
  readonly #fault: Fault | null;
  #members: Record<string, string> = {};
  #faulty: string[] = [];
  #packets = 0;
  readonly #seen = new Set<string>();

  constructor(name: string, cluster: FakeNode[], fault: Fault | null) {
    this.name = name;
    this.#cluster = cluster;
    this.#fault = fault;
  }

  get view(): View {
    return { members: this.#members, faulty: this.#faulty };
  }

  hasSeen(name: string, metadata: string): boolean {
    return this.#seen.has(`${name} ${metadata}`);
  }

  hear(name: string, metadata: string): void {
    this.#members[name] = metadata;
    this.#seen.add(`${name} ${metadata}`);
  }

  lose(name: string): void {
    this.#faulty = [...this.#faulty, name];
    this.#members = Object.fromEntries(
      Object.entries(this.#members).filter(([other]) => other !== name),
    );
  }

  get #others(): readonly FakeNode[] {
    return this.#cluster.filter((node) => node !== this);
  }

  join(): void {
    if (this.#fault === 'nobody hears') return;
    const text = this.#fault === 'wrong metadata' ? 'other' : FIRST_METADATA;
    for (const node of this.#others) {
      node.hear(this.name, text);
      if (this.#fault === 'news too early') node.hear(this.name, 'change 0');
    }
  }

  setMetadata(text: string): void {
    if (this.#fault === 'no news') return;
    for (const node of this.#others) node.hear(this.name, text);
  }

  stall(): void {
    if (this.#fault !== 'blame') return;
    for (const node of this.#others) node.lose(this.name);
    this.lose(this.#cluster[0]?.name ?? '');
  }

  async cost(): Promise<Cost> {
    this.#packets += this.#fault === 'silence' ? 0 : 3;
    return Promise.resolve({ packets: this.#packets, bytes: 2 * this.#packets, cpuMs: 1 });
  }

  kill(): void {
    if (this.#fault === 'no end') return;
    for (const node of this.#others) node.lose(this.name);
  }
}

async function play(fault: Fault | null, parts?: readonly string[]): Promise<Figures> {
  return playClusters(
    async () => {
      const cluster: FakeNode[] = [];
      for (const name of ['a', 'b', 'c', 'd']) cluster.push(new FakeNode(name, cluster, fault));
      return Promise.resolve(cluster);
    },
    PACE,
    parts,
  );
}

test('a healthy cluster gives figures for all rows and no false positives', async () => {
  const figures = await play(null);
  const named = SWIM_ROWS.map(({ figure }) => figure).filter((name) => !name.startsWith('stall-'));
  for (const name of named) assert.ok(Number.isFinite(figures[name]), name);
  for (const name of ['idle-blamed', 'stall-2-blamed', 'stall-2-blames', 'stall-2-missing']) {
    assert.equal(figures[name], 0, name);
  }
  assert.ok(Math.abs((figures['bytes-per-s'] ?? 0) / (figures['packets-per-s'] ?? 0) - 2) < 1e-9);
});

test('only the chosen parts run', async () => {
  assert.deepEqual(Object.keys(await play(null, ['stall-2'])), [
    'stall-2-blamed',
    'stall-2-blames',
    'stall-2-missing',
  ]);
  assert.equal((await play(null, ['calm']))['stall-2-blamed'], undefined);
});

test('wrong results fail the run instead of being reported', async () => {
  for (const fault of ['nobody hears', 'wrong metadata', 'silence', 'news too early'] as const) {
    await assert.rejects(play(fault), Error, fault);
  }
});

test('a figure is omitted if its event never happens', async () => {
  assert.equal((await play('no news'))['metadata-ms'], undefined);
  assert.equal((await play('no end'))['killed-ms'], undefined);
});

test('false positives during a stall are counted in both directions', async () => {
  const figures = await play('blame');
  assert.equal(figures['stall-2-blamed'], 3);
  assert.equal(figures['stall-2-blames'], 1);
  assert.equal(figures['stall-2-missing'], 4);
});

test('without npm, installing swim fails and leaves no files or timers', () => {
  const folder = mkdtempSync(join(tmpdir(), 'networkdb-bench-'));
  const script = `import { installSwim } from ${JSON.stringify(INSTALL)};
    await installSwim('./no-such-program').catch(({ message }) => console.log(message));
    console.log(process.getActiveResourcesInfo().includes('Timeout') ? 'waits' : 'ends');`;
  const args = ['--input-type=module', '--eval', script];
  const env = { ...process.env, TMPDIR: folder };
  const { stdout } = spawnSync(process.execPath, args, { env, encoding: 'utf8' });
  const left = readdirSync(folder);
  rmSync(folder, { recursive: true });
  assert.match(stdout, /^cannot install the npm package swim.*\n.*ENOENT\nends\n$/);
  assert.deepEqual(left, []);
});
