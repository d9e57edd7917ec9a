import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';

const read = (path: string): string => readFileSync(path, 'utf8');

test('the package keeps the oldest Node.js and TypeScript that the manual promises', () => {
  const page = read('docs/reference/compatibility.md');
  const { engines } = JSON.parse(read('package.json')) as { engines: { node: string } };
  assert.equal(engines.node, `>=${/\*\*Node\.js ([\d.]+)\*\*/.exec(page)?.[1]}`);

  // scripts/check-types.js compiles the declarations with this one, so an upgrade would leave the promise unchecked.
  const { version } = JSON.parse(read('node_modules/typescript/package.json')) as {
    version: string;
  };
  assert.equal(version.replace(/\.\d+$/, ''), /\*\*TypeScript ([\d.]+)\*\*/.exec(page)?.[1]);
});
