// npm runs this after an install in this folder, and before it packs the folder as a dependency, as for
// `npm install git+…`. Only then is dist/ needed: the scripts of package.json compile what they use. Without the
// compiler, as after `npm ci --omit=dev`, dist/ stays as it is.
import { execSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { isAbsolute, relative } from 'node:path';

const startedIn = relative('.', process.env.INIT_CWD ?? '.');
const isForOthers = startedIn.startsWith('..') || isAbsolute(startedIn);
if (isForOthers && existsSync('node_modules/typescript-native')) {
  execSync('npm run build', { stdio: 'inherit' });
}
