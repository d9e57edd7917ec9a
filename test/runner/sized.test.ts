import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';

import { sizedModules } from './sized.ts';

test('a file is sized if it chooses a size, or uses a module that does', (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'networkdb-sized-'));
  t.after(() => rmSync(folder, { recursive: true }));
  const sized = {
    'direct.js': 'import { slow, smallOr } from "./support/slow.js";',
    'seeds.js': "import {\n  seedsUpTo,\n} from './support/slow.js';",
    'whole.js': 'import * as sizes from "./support/slow.js";',
    'indirect.js': 'export * from "./seeds.js"; import "./circular.js";',
    'circular.js': 'await import("./indirect.js");',
    'parent.js': "fork(new URL('./direct.js', import.meta.url));",
  };
  const others = {
    'plain.js': 'import { quickOr, slow, slowAfterFirst } from "./support/slow.js";',
    'user.js': 'import "./plain.js";',
  };
  const files = { ...sized, ...others };
  for (const [name, code] of Object.entries(files)) writeFileSync(join(folder, name), code);

  const found = sizedModules(folder);

  assert.deepEqual(
    Object.keys(files).filter((name) => found.has(name)),
    Object.keys(sized),
  );
});
