// Builds dist/ before npm packs this folder, and after `npm ci` or `npm install` here. Another project can then install
// the folder, for which no client would build it. npm also runs such an install in its clone of a git URL.
//
// The hook is `postprepare`, because npm warns every user who installs a tarball that has a `prepare` script.
import { execSync } from 'node:child_process';
import { existsSync } from 'node:fs';

const { npm_lifecycle_event: hook, NETWORKDB_CI_BUILT } = process.env;
// `npm ci --omit=dev` installs no bundler.
const hasBundler = existsSync('node_modules/tsdown');
// .ci/run builds once, and several of its steps then read dist/ at the same time.
const isBuilt = Boolean(NETWORKDB_CI_BUILT) && existsSync('dist');

if ((hook === 'prepack' || hasBundler) && !isBuilt) {
  execSync('npm run --silent build', { stdio: 'inherit' });
}
