// Packs the package, installs it into an empty project and loads every exported subpath with import and require(). Peer
// dependencies are installed last, which shows that only their own subpaths need them.
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

const manifest = JSON.parse(readFileSync('package.json', 'utf8'));
const { name, exports, version, peerDependencies } = manifest;
const subpaths = Object.keys(exports).filter((path) => !path.endsWith('.json'));
/** Subpaths that need a peer dependency. */
const guests = ['./socket.io', './express-session'];
const folder = mkdtempSync(join(tmpdir(), 'package-smoke-'));

const inFolder = { cwd: folder, stdio: ['ignore', 'pipe', 'inherit'], encoding: 'utf8' };

function load(style, specifier) {
  const isImport = style === 'import';
  const file = isImport ? 'load.mjs' : 'load.cjs';
  const what = isImport ? `await import('${specifier}')` : `require('${specifier}')`;
  const check = "if (Object.keys(loaded).length === 0) throw new Error('exports nothing');";
  const report = 'console.log(Object.keys(loaded).length);';
  writeFileSync(join(folder, file), `const loaded = ${what};\n${check}\n${report}\n`);
  const count = execFileSync(process.execPath, ['--no-warnings', file], inFolder).trim();
  console.log(`${style} ${specifier}: ${count} names`);
}

function loadAll(paths) {
  for (const path of paths) {
    const specifier = path.replace('.', name);
    load('import', specifier);
    load('require', specifier);
  }
}

try {
  const packed = execFileSync('npm', ['pack', '--json', '--pack-destination', folder], {
    stdio: ['ignore', 'pipe', 'inherit'],
    encoding: 'utf8',
  });
  const [{ filename }] = JSON.parse(packed.slice(packed.indexOf('[')));
  writeFileSync(join(folder, 'package.json'), '{ "name": "smoke", "private": true }\n');
  execFileSync('npm', ['install', '--no-audit', '--no-fund', `./${filename}`], inFolder);
  loadAll(subpaths.filter((path) => !guests.includes(path)));
  const said = execFileSync('npx', ['--no-install', name, '--version'], inFolder).trim();
  if (said !== version) throw new Error(`${name} --version printed the wrong version: ${said}`);
  console.log(`npx ${name}: ${said}`);
  const peers = Object.entries(peerDependencies).map(([peer, range]) => `${peer}@${range}`);
  execFileSync('npm', ['install', '--no-audit', '--no-fund', ...peers], inFolder);
  loadAll(guests);
} finally {
  rmSync(folder, { recursive: true, force: true });
}
