import assert from 'node:assert/strict';

import { run } from '../../testkit/system/programs.ts';
import { slow } from '../support/slow.ts';

/*
 * How the interop suites run external programs.
 */

slow('a program that fails or times out gives an error with its output', async () => {
  const node = (code: string): string[] => [process.execPath, '-e', code];
  assert.equal(await run(node("console.log('fine')")), 'fine\n');
  await assert.rejects(run(node("console.error('bad'); process.exit(3)")), /ended with 3:\nbad/);
  await assert.rejects(
    run(node("console.log('on'); setInterval(() => 1, 1000)"), 500),
    /still runs after 500 ms/,
  );
  await assert.rejects(run(['./no-such-program-here']), /ENOENT/);
});
