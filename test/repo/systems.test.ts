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
      .map((rest) => rest.split(/^[})]/m)[0]!)
      .filter((body) =>
        Object.entries(NEEDS).some(([mark, use]) => use.test(body) && !new RegExp(mark).test(body)),
      )
      .map((body) => `${path}: ${body.trim().split('\n')[0] ?? ''}`),
  );
  assert.deepEqual(unmarked, []);
});

test("the README's commands can be pasted into zsh, cmd and PowerShell", () => {
  const [readme] = readFiles(['README.md'], ['.md']);
  const blocks = [...readme!.text.matchAll(/^```sh\n([^]*?)^```/gm)];
  const lines = blocks.flatMap(([, block]) => block!.split('\n'));
  assert.ok(lines.length > 0);
  const hazards = {
    'zsh and cmd take a comment for arguments': /(^|\s)#/,
    'cmd knows no single quotes': /'/,
    'PowerShell may redirect as UTF-16': />/,
    'only Unix shells set variables, substitute and continue lines like this':
      /^(export |\w+=)|\$|\\$/,
  };
  for (const [why, hazard] of Object.entries(hazards)) {
    assert.deepEqual(
      lines.filter((line) => hazard.test(line.replace(/"[^"$]*"/g, ''))),
      [],
      why,
    );
  }
});
