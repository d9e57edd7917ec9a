import assert from 'node:assert/strict';
import { test } from 'node:test';

import { readFiles } from '../support/repo/source-files.ts';

/* No test machine is a Mac or Windows, so this looks for the usual ways in which a test would fail there. */

const NEEDS = {
  NEEDS_LINUX: /'\/(proc\/|dev\/full)/,
  'NEEDS_(UNIX|LINUX)':
    /kill\(('SIG(INT|TERM|STOP|CONT|HUP)'|signal)\)|(symlink|chmod)(Sync)?\(|\.mode & |\('(sh|bash|mkfifo|npm)'/,
};

test('tests that need Unix or Linux skip themselves elsewhere', () => {
  const unmarked = readFiles(['test'], ['.test.ts']).flatMap(({ path, text }) =>
    text
      .split(/^ *(?:void )?(?:test|it|slow)\(/m)
      .slice(1)
      .filter((body) =>
        Object.entries(NEEDS).some(([mark, use]) => use.test(body) && !new RegExp(mark).test(body)),
      )
      .map((body) => `${path}: ${body.trim().split('\n')[0] ?? ''}`),
  );
  assert.deepEqual(unmarked, []);
});
