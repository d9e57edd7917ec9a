// Installs the package into empty projects, from a tarball and from a git URL, and loads every exported subpath with
// import and require(). Peer dependencies are installed last, which shows that only their own subpaths need them.
//
//   node scripts/smoke-package.js TARBALL
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';

const manifest = JSON.parse(readFileSync('package.json', 'utf8'));
const { name, exports, version, peerDependencies } = manifest;
const subpaths = Object.keys(exports).filter((path) => !path.endsWith('.json'));
/** Subpaths that need a peer dependency. */
const guests = ['./socket.io'];

/** An empty project of a user. */
class Project {
  folder = mkdtempSync(join(tmpdir(), 'package-smoke-'));

  constructor() {
    process.on('exit', () => rmSync(this.folder, { recursive: true, force: true }));
    writeFileSync(join(this.folder, 'package.json'), '{ "name": "smoke", "private": true }\n');
  }

  /** Runs a command that must succeed. @returns all that it printed */
  run(program, ...args) {
    const options = { cwd: this.folder, encoding: 'utf8' };
    const { status, stdout, stderr } = spawnSync(program, args, options);
    assert.equal(status, 0, `${program} ${args.join(' ')}\n${stdout}${stderr}`);
    return `${stdout}${stderr}`.trim();
  }

  install(...packages) {
    const flags = ['--no-audit', '--no-fund', '--no-update-notifier', '--loglevel=warn'];
    return this.run('npm', 'install', ...flags, ...packages);
  }

  runScript(file, code, ...flags) {
    writeFileSync(join(this.folder, file), code);
    return this.run(process.execPath, '--no-warnings', ...flags, file);
  }
}

function checkLoading(project, paths) {
  const report = `
    if (Object.keys(loaded).length === 0) throw new Error('exports nothing');
    console.log(Object.keys(loaded).length);`;
  for (const specifier of paths.map((path) => path.replace('.', name))) {
    const imported = project.runScript(
      'load.mjs',
      `const loaded = await import('${specifier}');${report}`,
    );
    const required = project.runScript(
      'load.cjs',
      `const loaded = require('${specifier}');${report}`,
    );
    console.log(`${specifier}: ${imported} names with import, ${required} with require()`);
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

const fromTarball = new Project();
assert.doesNotMatch(fromTarball.install(resolve(process.argv[2])), /npm warn/i);
checkLoading(
  fromTarball,
  subpaths.filter((path) => !guests.includes(path)),
);
checkCommand(fromTarball);
checkStack(fromTarball);
fromTarball.install(...Object.entries(peerDependencies).map(([peer, range]) => `${peer}@${range}`));
checkLoading(fromTarball, guests);

if (existsSync('.git')) {
  console.log('from a git URL, which has the latest commit:');
  const commit = spawnSync('git', ['rev-parse', 'HEAD'], { encoding: 'utf8' }).stdout.trim();
  const fromGit = new Project();
  fromGit.install(`git+${pathToFileURL('.').href}#${commit}`);
  checkLoading(fromGit, ['.']);
  checkCommand(fromGit);
} else console.log('SKIPPED: the install from a git URL, because this folder is no git checkout');
