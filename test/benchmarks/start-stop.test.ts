import assert from 'node:assert/strict';
import { execFile, spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

import { slow } from '../support/slow.ts';

const MAIN = fileURLToPath(new URL('../../benchmarks/start-stop/main.js', import.meta.url));
const TRY = ['--net', '--map-root-user', 'sh', '-c', 'PATH=$PATH:/usr/sbin; ip link set lo up'];
const skip = spawnSync('unshare', TRY).status !== 0 && 'needs Linux, root and ip';

slow('the benchmark of a start and a stop counts what all members use', { skip }, async () => {
  const args = '--sides networkdb --members 4 --rounds 1 --runs 1 --quick'.split(' ');
  const { stdout } = await promisify(execFile)(process.execPath, [MAIN, ...args]);
  const figure = (row: string): number =>
    Number(new RegExp(`\\| ${row} +\\| +(-?[\\d.,]+)`).exec(stdout)?.[1]?.replaceAll(',', ''));
  for (const event of ['a start', 'a stop']) {
    for (const row of ['CPU time of that member', 'bytes of all members', 'until all know'])
      assert.ok(figure(`${event}: ${row}`) > 0, stdout);
  }
  assert.ok(figure('a start: connections of all members') >= 1, stdout);
  assert.ok(figure('an idle second: bytes of all members') > 0, stdout);
  assert.equal(figure('removals of running instances'), 0, stdout);
});
