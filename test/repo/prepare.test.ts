// Users install a checkout, by its git URL or as a folder, so scripts/prepare.js must build dist/. The build is faked here.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempDisposableSync,
  readFileSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { slow } from '../support/slow.ts';

const BUILD = `node -e "fs.writeFileSync('built', process.env.npm_lifecycle_event)" --`;

/** Returns the build that the script starts when an npm command runs it as a hook. */
function builds(command: string, hook: string, hasTools: boolean): string | null {
  using temporary = mkdtempDisposableSync(join(tmpdir(), 'prepare-'));
  const folder = temporary.path;
  cpSync('scripts/prepare.js', join(folder, 'scripts/prepare.js'));
  const manifest = { type: 'module', scripts: { build: BUILD } };
  writeFileSync(join(folder, 'package.json'), JSON.stringify(manifest));
  if (hasTools) mkdirSync(join(folder, 'node_modules/tsdown'), { recursive: true });
  const env = { ...process.env, npm_command: command, npm_lifecycle_event: hook };
  execFileSync(process.execPath, ['scripts/prepare.js'], { cwd: folder, env });
  const built = join(folder, 'built');
  return existsSync(built) ? readFileSync(built, 'utf8') : null;
}

slow('the package builds when it is packed or installed from git, and after npm ci', () => {
  assert.equal(builds('install', 'postprepare', true), 'build');
  assert.equal(builds('pack', 'prepack', true), 'build');
  assert.equal(builds('ci', 'postprepare', true), 'build');
});

test('an install without development tools does not fail', () => {
  assert.equal(builds('install', 'postprepare', false), null);
});
