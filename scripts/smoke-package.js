// Installs the package into an empty project, and loads every exported subpath with
// import and require(). Peer dependencies are installed last, which shows that only their own subpaths need them.
//
//   node scripts/smoke-package.js TARBALL
//   node scripts/smoke-package.js --git      from this repository's git URL; loads only the main path and the command
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { gzipSync } from 'node:zlib';

import { Project } from './user-project.js';

const manifest = JSON.parse(readFileSync('package.json', 'utf8'));
const { name, exports, version, peerDependenciesMeta, devDependencies } = manifest;
const publicNames = JSON.parse(readFileSync('test/golden/public-names.json', 'utf8'));
const subpaths = Object.keys(exports).filter((path) => !path.endsWith('.json'));
/** Subpaths that need a peer dependency. */
const guests = ['./socket.io', './nestjs', './graphql-subscriptions', './opentelemetry'];

function checkLoading(project, paths) {
  const report = 'console.log(Object.keys(loaded).join());';
  for (const path of paths) {
    const specifier = path.replace('.', name);
    const expected = publicNames[path].values.toSorted().join();
    const loaders = { 'load.mjs': 'await import', 'load.cjs': 'require' };
    for (const [file, load] of Object.entries(loaders)) {
      const found = project.runScript(file, `const loaded = ${load}('${specifier}');${report}`);
      assert.equal(found, expected, `${load}('${specifier}') must give the public names`);
    }
    console.log(`${specifier}: loads with import and with require()`);
  }
}

function checkCommand(project) {
  assert.equal(project.run('npx', '--no-install', '--loglevel=error', name, '--version'), version);
  console.log(`npx ${name}: ${version}`);
}

/** The first frame of an error's stack must name the line of src/ that made the error. */
function checkStack(project) {
  const program = `
    import { NetworkDB } from '${name}';
    await NetworkDB.create({ bindPort: -1 }).catch((error) => console.log(error.stack));`;
  const stack = project.runScript('fail.mjs', program, '--enable-source-maps');
  const [, path, line] = /^ +at .*?(?:networkdb\/(src\/\S+\.ts):(\d+).*)?$/m.exec(stack) ?? [];
  assert.ok(path, `the stack names no source file:\n${stack}`);
  assert.match(readFileSync(path, 'utf8').split('\n')[line - 1], /new ConfigError/);
  console.log(`with --enable-source-maps, a stack names ${path}:${line}`);
}

/** The package must stay small, and no source map may contain the text of its sources. */
function checkWeight(project) {
  const home = join(project.folder, 'node_modules', name);
  const files = readdirSync(home, { recursive: true })
    .map((path) => join(home, path))
    .filter((path) => statSync(path).isFile());
  const hasText = (path) => JSON.parse(readFileSync(path, 'utf8')).sourcesContent?.some(Boolean);
  const maps = files.filter((path) => path.endsWith('.map'));
  assert.deepEqual(maps.filter(hasText), [], 'these maps contain source text');
  const bytes = files.reduce((sum, path) => sum + statSync(path).size, 0);
  console.log(`unpacked: ${(bytes / 1e6).toFixed(2)} MB in ${files.length} files`);
  assert.ok(bytes <= 4.4e6, 'the package must unpack to at most 4.4 MB');
}

/** Browsers download the agent's file as it is. */
function checkAgent(project) {
  const code = readFileSync(join(project.folder, 'node_modules', name, exports['./agent'].default));
  assert.doesNotMatch(String(code), /\bimport\b|\bfrom"/, 'the agent must import nothing');
  const bytes = gzipSync(code).length;
  console.log(`the agent: ${bytes} bytes compressed`);
  assert.ok(bytes < 3_000, 'the agent must stay under 3 KB compressed');
}

/** The compile cache affects a whole process, so only the command may turn it on. */
function checkCompileCache(project) {
  const dist = join(project.folder, 'node_modules', name, 'dist');
  const users = readdirSync(dist, { recursive: true }).filter(
    (path) =>
      path.endsWith('.js') && /enableCompileCache/.test(readFileSync(join(dist, path), 'utf8')),
  );
  assert.deepEqual(users, [join('cli', 'networkdb.js')]);
}

function checkTarball(tarball) {
  const fromTarball = new Project();
  assert.doesNotMatch(fromTarball.run('npm', 'install', resolve(tarball)), /npm warn/i);
  checkLoading(
    fromTarball,
    subpaths.filter((path) => !guests.includes(path)),
  );
  checkCommand(fromTarball);
  checkCompileCache(fromTarball);
  checkStack(fromTarball);
  checkWeight(fromTarball);
  checkAgent(fromTarball);
  const peers = Object.keys(peerDependenciesMeta).map((peer) => `${peer}@${devDependencies[peer]}`);
  fromTarball.run('npm', 'install', ...peers);
  checkLoading(fromTarball, guests);
}

function checkGitUrl() {
  console.log('from a git URL, which has the latest commit:');
  const commit = spawnSync('git', ['rev-parse', 'HEAD'], { encoding: 'utf8' }).stdout.trim();
  const fromGit = new Project();
  fromGit.run('npm', 'install', '--allow-git=root', `git+${pathToFileURL('.').href}#${commit}`);
  checkLoading(fromGit, ['.']);
  checkCommand(fromGit);
}

if (process.argv[2] !== '--git') checkTarball(process.argv[2]);
else if (existsSync('.git')) checkGitUrl();
else console.log('SKIPPED: the install from a git URL, because this folder is no git checkout');
