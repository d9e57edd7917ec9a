// Checks with "Are the types wrong?" that each subpath of the packed package leads to matching types and code, under
// every kind of module resolution that TypeScript has.
//
//   node scripts/check-resolution.js TARBALL
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';

import { checkPackage, createPackageFromTarballData } from '@arethetypeswrong/core';

const packed = createPackageFromTarballData(new Uint8Array(readFileSync(process.argv[2])));
const { types, entrypoints, problems } = await checkPackage(packed);
assert.ok(types, 'the package has no types');
// Every supported Node can require() an ES module.
const found = problems.filter(({ kind }) => kind !== 'CJSResolvesToESM');
if (found.length === 0)
  console.log(`resolution of ${Object.keys(entrypoints).length} subpaths: no problems`);
else {
  console.error(found);
  process.exitCode = 1;
}
