import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { posix } from 'node:path';
import { test } from 'node:test';

import { readFiles } from '../support/repo/source-files.ts';

/* What readers copy from the manual must be what `npm run test:kubernetes` deploys. */

const EXAMPLE = 'examples/service';
/** A link into the example, a colon, and a block. */
const SHOWN = /\]\(\.\.\/\.\.\/(examples\/service\/[^)]+)\):\n\n```\w+\n([^]*?)^```$/gm;
/** The comment that stands for the lines that an excerpt leaves out. */
const GAP = /^ *(?:\/\/|#) …\n/m;

const manual = readFiles(['docs'], ['.md'])
  .map(({ text }) => text)
  .join('\n');

function unindented(code: string): string {
  return code.replace(/^ +/gm, '');
}

test('the manual links to every file of the example service', () => {
  const manifests = readdirSync(`${EXAMPLE}/kubernetes`).map((name) => `kubernetes/${name}`);
  const files = ['main.mjs', 'Dockerfile', 'compose.yaml', 'deploy.mjs', ...manifests];
  assert.deepEqual(
    files.filter((name) => !manual.includes(`](../../${posix.join(EXAMPLE, name)})`)),
    [],
  );
});

test('the lines that the manual shows of the example service are in its files', () => {
  const shown = [...manual.matchAll(SHOWN)];
  assert.ok(shown.length > 0);
  for (const [, path = '', block = ''] of shown) {
    const file = unindented(readFileSync(path, 'utf8'));
    for (const part of block.split(GAP))
      assert.ok(file.includes(unindented(part)), `${path} lacks:\n${part}`);
  }
});

test('the pods get the grace period that the manual names, which covers their longest stop', () => {
  const secondsIn = (text: string, pattern: RegExp): number => Number(pattern.exec(text)?.[1]);
  const stopping = /^## Stopping$[^]*?^## /m.exec(manual)?.[0] ?? '';
  const terms = [...stopping.matchAll(/\| (\d+) s +\|$/gm)].map(([, seconds]) => Number(seconds));
  const nodeSeconds = terms.reduce((sum, seconds) => sum + seconds, 0);
  assert.equal(secondsIn(stopping, /`db\.stop\(\)` takes (\d+) s/), nodeSeconds);
  const service = readFileSync(`${EXAMPLE}/main.mjs`, 'utf8');
  const requestSeconds = secondsIn(service, /graceMs: (\d+)_000/);
  for (const name of ['deployment', 'statefulset']) {
    const manifest = readFileSync(`${EXAMPLE}/kubernetes/${name}.yaml`, 'utf8');
    const grace = secondsIn(manifest, /terminationGracePeriodSeconds: (\d+)/);
    const longest = secondsIn(manifest, /sleep: { seconds: (\d+)/) + requestSeconds + nodeSeconds;
    assert.ok(grace >= longest, `${name}: ${grace} s for a stop of ${longest} s`);
    assert.ok(manual.includes(`\`terminationGracePeriodSeconds: ${grace}\``), name);
  }
});
