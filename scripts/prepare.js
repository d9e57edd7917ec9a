// Builds dist/ when npm needs it: before it packs this folder, and after a plain `npm install` here. npm runs such an
// install in its clone when a user installs from a git URL. After `npm ci` nothing is built, because the scripts of
// package.json compile what they use.
//
// The hook is `postprepare`, because npm warns every user who installs a tarball that has a `prepare` script.
import { execSync } from 'node:child_process';
import { existsSync } from 'node:fs';

const { npm_command: command, npm_lifecycle_event: hook, NETWORKDB_CI_BUILT } = process.env;
// `npm install --omit=dev` installs no compiler.
const isFullInstall = command === 'install' && existsSync('node_modules/typescript-native');
// .ci/run builds once, and several of its steps then read dist/ at the same time.
const isBuilt = Boolean(NETWORKDB_CI_BUILT) && existsSync('dist');

if ((hook === 'prepack' || isFullInstall) && !isBuilt) {
  execSync('npm run build', { stdio: 'inherit' });
}
