// `npm install git+…` packs a checkout, so scripts/prepare.js must build dist/. The build is faked here.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { slow } from '../support/slow.ts';

const BUILD = `node -e "fs.writeFileSync('built', '')"`;

/** Whether the script builds when an npm command runs it as a hook. */
function builds(command: string, hook: string, hasTools: boolean): boolean {
  const folder = mkdtempSync(join(tmpdir(), 'prepare-'));
  try {
    cpSync('scripts/prepare.js', join(folder, 'scripts/prepare.js'));
    const manifest = { type: 'module', scripts: { build: BUILD } };
    writeFileSync(join(folder, 'package.json'), JSON.stringify(manifest));
    if (hasTools) mkdirSync(join(folder, 'node_modules/typescript-native'), { recursive: true });
    const env = { ...process.env, npm_command: command, npm_lifecycle_event: hook };
    execFileSync(process.execPath, ['scripts/prepare.js'], { cwd: folder, env });
    return existsSync(join(folder, 'built'));
  } finally {
    rmSync(folder, { recursive: true });
  }
}

slow('the package builds when it is packed or installed from git, but not after npm ci', () => {
  assert.equal(builds('install', 'postprepare', true), true);
  assert.equal(builds('pack', 'prepack', true), true);
  assert.equal(builds('ci', 'postprepare', true), false);
});

test('an install without development tools does not fail', () => {
  assert.equal(builds('install', 'postprepare', false), false);
});
