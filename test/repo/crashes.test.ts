import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';

import { slow } from '../support/slow.ts';
import { NEEDS_LINUX } from '../support/systems.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

slow('a crash fails its group with a stack, also after a failed test', NEEDS_LINUX, (t) => {
  const cwd = temporaryFolder(t);
  const module = resolve('test/support/programs/crashing-tests.ts');
  const runner = `
    import { runGroup } from '${import.meta.resolve('../runner/run-group.ts')}';
    const patience = { testMs: 120_000, exitMs: 120_000 };
    console.log((await runGroup({ name: 'group', module: ${JSON.stringify(module)} }, [], patience)).failures.at(-1));`;
  const { stdout } = spawnSync(process.execPath, ['-e', runner], { cwd, encoding: 'utf8' });
  assert.match(stdout, /^group: the process crashed with SIGSEGV in or after: crashes/);
  const dumpsHere =
    readFileSync('/proc/sys/kernel/core_pattern', 'utf8') === 'core\n' &&
    /^Max core file size +\S+ +unlimited/m.test(readFileSync('/proc/self/limits', 'utf8'));
  const hasGdb = spawnSync('gdb', ['--version']).status === 0;
  assert.match(stdout, dumpsHere && hasGdb ? /^#\d.* node::Kill/m : /gdb -batch|coredumpctl/);
});
