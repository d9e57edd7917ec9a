import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { test } from 'node:test';

/* The page names files in code spans, not in links, because the package ships it without the source. */

const page = readFileSync('docs/internals/architecture.md', 'utf8');
const paths = page.match(/(?<=`)[\w./-]+(\.ts|\/)(?=`)/g) ?? [];

test('every file and folder that the architecture page names exists', () => {
  assert.ok(paths.length > 0);
  assert.deepEqual(
    paths.filter((path) => !existsSync(`src/${path}`) && !existsSync(path)),
    [],
  );
});

test('the architecture page has the path of every file in its drawings', () => {
  const drawings = page.match(/drawings\/[\w-]+\.svg/g) ?? [];
  const names = drawings.flatMap(
    (drawing) => readFileSync(`docs/${drawing}`, 'utf8').match(/[\w-]+\.ts\b/g) ?? [],
  );
  assert.ok(names.length > 0);
  assert.deepEqual(
    names.filter((name) => !paths.some((path) => path.endsWith(`/${name}`))),
    [],
  );
});
