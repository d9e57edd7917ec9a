// Prepares a release, and checks it. It never commits, tags or publishes.
//
//   npm run release -- 1.2.3            sets the version, writes its sample of the wire, and checks
//   npm run release -- --check 1.2.3    only checks
import { execSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { parseArgs } from 'node:util';

import { changelogProblems, figureProblems, sampleProblems } from './checks.js';
import { setVersion, versionProblems } from './version.js';

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { check: { type: 'boolean', default: false } },
});
const [version = ''] = positionals;
if (positionals.length !== 1 || !/^\d+\.\d+\.\d+$/.test(version)) {
  console.error('Usage: npm run release -- [--check] MAJOR.MINOR.PATCH');
  process.exit(2);
}

const run = (command) => execSync(command, { stdio: 'inherit' });
if (!values.check) setVersion(version);
run('npm run --silent compile');
// An existing sample may be that of a published release, so only a person may rewrite it.
if (!values.check && !existsSync(`test/golden/wire/${version}.json`))
  run('node .test-dist/test/golden/write-wire.js --write');

const { RELEASE_COMMITS } = await import('../../.test-dist/testkit/released.js');
const problems = [
  ...versionProblems(version),
  ...changelogProblems(version),
  ...sampleProblems(version, RELEASE_COMMITS),
  ...figureProblems(),
];
for (const problem of problems) console.error(`- ${problem}`);
if (problems.length > 0) process.exitCode = 1;
else if (values.check)
  console.log(`${version}: the version, changelog, samples and figures' commands are in order`);
else
  console.log(`${version} is prepared. Renew the figures, commit, and push the tag v${version}.`);
