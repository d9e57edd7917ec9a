// The summary of .ci/run, with made-up steps.
import assert from 'node:assert/strict';
import type { SpawnSyncReturns } from 'node:child_process';
import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TestContext } from 'node:test';

import { slow } from '../support/slow.ts';
import { NEEDS_LINUX } from '../support/systems.ts';

const STEPS = `
step_demo() { true; }
step_etcd() { echo 'NOT RUN: a part'; }
# the pods
step_kubernetes() { where_possible sh -c 'echo "NOT RUN: no cluster"; exit 2'; }
step_interop() { where_possible false; }
if declare -F "step_$1" > /dev/null; then "step_$1"; fi
`;

function run(t: TestContext, steps: string[], env = {}): SpawnSyncReturns<string> {
  const folder = mkdtempSync(join(tmpdir(), 'ci-'));
  t.after(() => rmSync(folder, { recursive: true }));
  mkdirSync(join(folder, 'node_modules'));
  cpSync('.ci/run', join(folder, '.ci/run'));
  writeFileSync(join(folder, 'npm'), '#!/bin/sh\n', { mode: 0o755 });
  const [helpers] = readFileSync('.ci/steps', 'utf8').split(/^step_/m);
  writeFileSync(join(folder, '.ci/steps'), `${helpers}${STEPS}`);
  const PATH = `${folder}:${process.env['PATH']}`;
  const options = { encoding: 'utf8', env: { PATH, ...env } } as const;
  return spawnSync('bash', [join(folder, '.ci/run'), ...steps], options);
}

slow('a step that did not run is not ok, and the summary says what is lost', NEEDS_LINUX, (t) => {
  const { status, stdout } = run(t, ['demo', 'etcd', 'kubernetes']);
  assert.match(stdout, /^ok +demo .*\npartial etcd .*\nSKIPPED kubernetes /m);
  assert.match(stdout, /^skipped in kubernetes: NOT RUN: no cluster\nA release .* the pods$/m);
  assert.equal(status, 0);
});

slow('a step that did not run fails a strict run, as on GitHub', NEEDS_LINUX, (t) => {
  assert.equal(run(t, ['kubernetes'], { NETWORKDB_CI_STRICT: '1' }).status, 1);
});

slow('a suite that may be skipped still fails the run if it fails', NEEDS_LINUX, (t) => {
  const { status, stdout } = run(t, ['interop']);
  assert.match(stdout, /^FAILED +interop /m);
  assert.equal(status, 1);
});

slow('after 45 minutes a run skips its last steps, unless it is strict', NEEDS_LINUX, (t) => {
  // Bash counts on from the value of SECONDS that it inherits.
  const after = (minutes: number, env = {}): string =>
    run(t, [], { SECONDS: `${minutes * 60}`, ...env }).stdout;
  assert.match(after(40), /^ok +wine /m);
  const late = after(45);
  assert.match(late, /^ok +tests .*\nSKIPPED kubernetes /m);
  assert.match(late, /^skipped in wine: NOT RUN for want of time: run .ci\/run wine$/m);
  assert.match(after(45, { NETWORKDB_CI_STRICT: '1' }), /^ok +wine /m);
});
