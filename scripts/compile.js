// Compiles the sources, tests and tools into .test-dist/.
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';

const COMMANDS = [
  ['node_modules/typescript-native/bin/tsc', '-p', 'tsconfig.test.json'],
  ['scripts/copy-generated.js', '.test-dist/src'],
  ['scripts/build-page.js', '.test-dist/src'],
  ['scripts/link-examples.js'],
];

// .ci/run compiles once. When it calls `npm test`, other steps are reading these files.
if (process.env.NETWORKDB_CI_BUILT && existsSync('.test-dist')) process.exit();

for (const args of COMMANDS) {
  const { status } = spawnSync(process.execPath, args, { stdio: 'inherit' });
  if (status !== 0) process.exit(status ?? 1);
}
