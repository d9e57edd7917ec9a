import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryFolder } from '../support/temporary-folder.ts';

/* Which containers the example's deploy removes. A script stands in for Docker. */

const DOCKER = `#!/bin/sh
echo "$*" >> "$HOME/calls"
case "$*" in
  'compose config'*) echo '{"services":{"shop":{"deploy":{"replicas":2}}}}' ;;
  'compose ps --all'*) echo $CONTAINERS; if [ -e "$HOME/up" ]; then echo new1 new2; fi ;;
  'compose up'*) : > "$HOME/up"; exit $UP ;;
esac
`;

const CASES = [
  { name: 'replaces however many containers there are', old: 'a b c d', up: 0, gone: 'a b c d' },
  { name: 'keeps the old containers if the new ones fail', old: 'a b', up: 1, gone: 'new1 new2' },
  { name: 'starts from nothing', old: '', up: 0, gone: '' },
];

for (const { name, old, up, gone } of CASES) {
  test(`deploy.mjs ${name}`, { skip: process.platform === 'win32' }, (t) => {
    const home = temporaryFolder(t);
    writeFileSync(join(home, 'docker'), DOCKER, { mode: 0o755 });
    const env = { PATH: home, HOME: home, CONTAINERS: old, UP: `${up}` };
    const { status } = spawnSync(process.execPath, ['examples/service/deploy.mjs'], { env });
    assert.equal(status, up);
    const calls = readFileSync(join(home, 'calls'), 'utf8');
    assert.ok(calls.includes(`--scale shop=${old.split(' ').filter(Boolean).length + 2} `), calls);
    assert.deepEqual(
      calls.match(/^(stop|rm) .*/gm) ?? [],
      gone === '' ? [] : [`stop ${gone}`, `rm ${gone}`],
    );
  });
}
