// Runs each single-process benchmark at a tiny size. A benchmark must reject wrong results, so
// every measured function is sabotaged once.
import assert from 'node:assert/strict';

import type { AnyBench, Subject } from '../../benchmarks/framework/bench.ts';
import { CODEC_BENCHES, TABLE_BENCHES } from '../../benchmarks/benches.ts';
import { ROWS } from '../../benchmarks/rows.ts';
import { slow } from '../support/slow.ts';

const TINY = { size: 12, budgetMs: 1 };

/** These functions return nothing, so they are sabotaged by skipping the call. */
const SILENT = ['create', 'take'];

function damaged(name: string, run: Subject[string]): Subject[string] {
  if (SILENT.includes(name)) return () => undefined;
  return (...args) => {
    const result = run(...args);
    if (result instanceof Uint8Array) {
      const bytes = result.slice();
      bytes[bytes.length - 1] = (bytes.at(-1) ?? 0) ^ 1;
      return bytes;
    }
    const [field = '', value] = Object.entries(result as object).at(-1) ?? [];
    return { ...(result as object), [field]: Array.isArray(value) ? value.slice(1) : 'damaged' };
  };
}

const play = async (bench: AnyBench, subject: Subject) => bench.play(subject, TINY);

slow('every single-process benchmark reports figures for all its rows', async () => {
  for (const bench of [...CODEC_BENCHES, ...TABLE_BENCHES]) {
    const figures = await play(bench, bench.subject);
    for (const row of ROWS.filter((each) => each.bench === bench.name)) {
      const value = figures[row.figure];
      assert.ok(typeof value === 'number' && Number.isFinite(value), row.name);
    }
  }
});

slow('a benchmark fails if its function returns a wrong result', async () => {
  let damages = 0;
  for (const bench of [...CODEC_BENCHES, ...TABLE_BENCHES]) {
    for (const [name, run] of Object.entries(bench.subject)) {
      const subject = { ...bench.subject, [name]: damaged(name, run) };
      await assert.rejects(play(bench, subject), Error, `${bench.name} ${name}`);
      damages += 1;
    }
  }
  assert.ok(damages >= 15, `${damages}`);
});
