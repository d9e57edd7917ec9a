// The order and the summary of .ci/run, with made-up steps.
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
/** The last step and a campaign each wait for the other, so they pass only side by side. */
const MEETING_STEPS = `
meet() { timeout 60 sh -c "until grep -qx +$1 order; do sleep 0.05; done"; }
echo "+$1" >> order
case $1 in
  site) meet behaviour; sleep 1 ;;
  seeds) meet full-size; sleep 1; echo 'a seed fails'; exit 1 ;;
  full-size) meet seeds; echo order: $(cat order) ;;
esac
echo "-$1" >> order
`;

function run(t: TestContext, steps: string[], env = {}, bodies = STEPS): SpawnSyncReturns<string> {
  const folder = mkdtempSync(join(tmpdir(), 'ci-'));
  t.after(() => rmSync(folder, { recursive: true }));
  mkdirSync(join(folder, 'node_modules'));
  cpSync('.ci/run', join(folder, '.ci/run'));
  writeFileSync(join(folder, 'npm'), '#!/bin/sh\n', { mode: 0o755 });
  const [helpers] = readFileSync('.ci/steps', 'utf8').split(/^step_/m);
  writeFileSync(join(folder, '.ci/steps'), `${helpers}${bodies}`);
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

slow('a step that did not run whole fails a strict run, as on GitHub', NEEDS_LINUX, (t) => {
  const statusOf = (step: string): number | null =>
    run(t, [step], { NETWORKDB_CI_STRICT: '1' }).status;
  assert.deepEqual(['demo', 'etcd', 'kubernetes'].map(statusOf), [0, 1, 1]);
});

slow('a suite that may be skipped still fails the run if it fails', NEEDS_LINUX, (t) => {
  const { status, stdout } = run(t, ['interop']);
  assert.match(stdout, /^FAILED +interop /m);
  assert.equal(status, 1);
});

function stepsOf({ stdout }: SpawnSyncReturns<string>): string[] {
  return stdout.match(/(?<=^(ok|partial|SKIPPED|FAILED) +)\S+/gm) ?? [];
}

slow('a late run skips nothing, and a release runs all other steps', NEEDS_LINUX, (t) => {
  // Bash counts on from the value of SECONDS that it inherits.
  const change = run(t, [], { SECONDS: '9000' });
  assert.doesNotMatch(change.stdout, /^SKIPPED/m);
  const release = run(t, ['--release']);
  const defined = readFileSync('.ci/steps', 'utf8').match(/(?<=^step_)[\w-]+/gm) ?? [];
  assert.deepEqual(['build', ...stepsOf(change), ...stepsOf(release)].sort(), defined.sort());
  for (const [name, ran] of Object.entries({ change, release }))
    assert.deepEqual(run(t, ['--list', name]).stdout.match(/^\S+/gm), stepsOf(ran));
  assert.match(release.stdout, /^To repeat what failed: .ci\/run kubernetes$/m);
  assert.equal(release.status, 1);
});

slow(
  'steps that need an idle machine run alone, and campaigns beside the others',
  NEEDS_LINUX,
  (t) => {
    const { status, stdout } = run(t, ['--release'], {}, MEETING_STEPS);
    assert.match(
      stdout,
      /^order: \+build -build \+rehearsal -rehearsal \+kubernetes -kubernetes /m,
    );
    assert.match(stdout, /^order: .* -site .*\+stranger /m);
    assert.equal(stdout.match(/^== seeds \(in the background\)\na seed fails$/gm)?.length, 1);
    assert.match(stdout, /^To repeat what failed: .ci\/run seeds$/m);
    assert.equal(status, 1);
  },
);
