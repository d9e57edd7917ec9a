// Installs the package as the README says, with each client: from a tarball, from a clone's folder and from a git URL.
// A real build for each would take minutes, so the clone here has our manifest and hooks, but its build only copies
// dist/. scripts/smoke-package.js installs from the real repository. Needs dist/, git, and Linux.
//
//   node scripts/check-installs.js TARBALL [CLIENT...]
import assert from 'node:assert/strict';
import { cpSync, mkdirSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';

import { Project } from './user-project.js';

const CLIENTS = ['npm@11', 'npm@12', 'pnpm@10', 'pnpm@12'];
const ALLOW_GIT = '--allow-git=root';
/** What pnpm asks for when it refuses a build: a key of pnpm-workspace.yaml, and the indented line below it. */
const PERMISSION = /^( *)((?:onlyBuiltDependencies|allowBuilds):)\n\1(.+)$/m;
/** npm also warns about settings of this machine that it does not know. */
const WARNING = /^(?!.*Unknown \w+ config).*\bwarn\b.*/im;

/**
 * What a project may have before it adds the package. The optional peers are only in `peerDependenciesMeta`, which
 * is enough for pnpm to link them. In `peerDependencies`, even as optional and with the range `*`, npm would compare
 * their newest releases' own peers with these, and refuse. A range would also refuse a version that the project
 * only uses for itself.
 */
const OLD_FRAMEWORKS = [
  'ws@7',
  'express-session@1.15',
  'socket.io-adapter@1',
  'keyv@4',
  'graphql@14',
  '@nestjs/common@9',
  '@nestjs/core@9',
  '@nestjs/throttler@4',
  'reflect-metadata@0.1',
];

const [tarball, ...chosen] = process.argv.slice(2);
const manifest = JSON.parse(readFileSync('package.json', 'utf8'));
assert.ok(
  readFileSync('docs/start/toolchains.md', 'utf8').includes(`npm install ${ALLOW_GIT} git+`),
);

/** @returns the folder with the programs of a package */
function installTool(name) {
  const tool = new Project();
  tool.run('npm', 'install', '--engine-strict=false', name);
  return join(tool.folder, 'node_modules', '.bin');
}

function makeRepository() {
  const repository = new Project();
  for (const path of ['.gitignore', '.npmrc', 'scripts/prepare.js'])
    cpSync(path, join(repository.folder, path));
  mkdirSync(join(repository.folder, 'bundler'));
  repository.write('bundler/package.json', '{ "name": "bundler", "version": "1.0.0" }');
  const build = `rm -rf dist && cp -R '${resolve('dist')}' dist`;
  const scripts = { ...manifest.scripts, build };
  const devDependencies = { tsdown: 'file:bundler' };
  repository.write('package.json', JSON.stringify({ ...manifest, scripts, devDependencies }));
  repository.run('npm', 'install', '--package-lock-only', '--ignore-scripts');
  repository.run('git', 'init');
  repository.run('git', 'add', '.');
  const author = ['-c', 'user.name=test', '-c', 'user.email=test@example.com'];
  repository.run('git', ...author, 'commit', '--no-gpg-sign', '-m', 'Package');
  return pathToFileURL(repository.folder).href;
}

const repository = makeRepository();

/** Each way installs the package into a project, with a client's command for that. */
const WAYS = {
  'a tarball'(project, add) {
    assert.doesNotMatch(project.run(...add, resolve(tarball)), WARNING);
  },
  'a tarball beside old frameworks'(project, add) {
    project.write('pnpm-workspace.yaml', 'strictPeerDependencies: true\n');
    const install = (...names) => project.run(...add, '--ignore-scripts', ...names);
    install(...OLD_FRAMEWORKS);
    install(resolve(tarball));
    install('@nestjs/microservices@9', 'graphql-subscriptions@1', '@opentelemetry/api@1.0');
    project.runScript(
      'drivers.cjs',
      "require('networkdb/nestjs'); require('networkdb/graphql-subscriptions'); require('networkdb/opentelemetry');",
    );
  },
  "a clone's folder"(project, add, tools) {
    const home = new Project(...tools);
    home.run('git', 'clone', repository, 'networkdb');
    home.run('sh', '-c', 'cd networkdb && npm ci');
    project.run(...add, join(home.folder, 'networkdb'));
  },
  'a git URL'(project, add) {
    const url = `git+${repository}`;
    if (add[0] === 'npm') return project.run(...add, ALLOW_GIT, url);
    const { output } = project.attempt(...add, url);
    const [, , key, entry] = PERMISSION.exec(output) ?? assert.fail(output);
    project.write('pnpm-workspace.yaml', `${key}\n${entry}\n`);
    return project.run(...add, url);
  },
};

for (const client of chosen.length > 0 ? chosen : CLIENTS) {
  const tools = [installTool(client)];
  const add = client.startsWith('npm') ? ['npm', 'install'] : ['pnpm', 'add'];
  for (const [way, install] of Object.entries(WAYS)) {
    const project = new Project(...tools);
    install(project, add, tools);
    project.runScript('load.mjs', "import { joinCluster } from 'networkdb';");
    assert.equal(project.run('node_modules/.bin/networkdb', '--version'), manifest.version);
    console.log(`${client} installs ${way}`);
  }
}
