import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { appendFileSync, cpSync, mkdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import type { TestContext } from 'node:test';
import { pathToFileURL } from 'node:url';

import { VERSION } from '../../src/runtime/version.ts';
import { slow } from '../support/slow.ts';
import { NEEDS_UNIX } from '../support/systems.ts';
import { temporaryFolder } from '../support/temporary-folder.ts';

/* The checks of `npm run release`, each in a copy of the files that it reads. */

function copyOf(t: TestContext, ...paths: string[]): string {
  const folder = temporaryFolder(t);
  for (const path of paths) cpSync(path, join(folder, path), { recursive: true });
  return folder;
}

/** Calls a function of scripts/release/ in a folder. @returns its problems, one per line */
function call(folder: string, script: string, expression: string): string {
  const url = pathToFileURL(resolve('scripts', 'release', script)).href;
  const code = `import * as script from '${url}'; console.log((script.${expression} ?? []).join('\\n'));`;
  const options = { cwd: folder, encoding: 'utf8' } as const;
  return execFileSync(process.execPath, ['--input-type=module', '-e', code], options).trim();
}

slow('every place names the same version, and a release sets them all', (t) => {
  const pages = ['README.md', 'docs/start/guide.md'];
  const folder = copyOf(t, 'package.json', 'package-lock.json', 'src/runtime/version.ts', ...pages);
  assert.equal(call(folder, 'version.js', `versionProblems('${VERSION}')`), '');
  assert.equal(call(folder, 'version.js', "versionProblems('9.1.0')").split('\n').length, 5);
  for (const version of ['9.1.0-rc.1', '9.1.0-rc.10', '9.1.0']) {
    call(folder, 'version.js', `setVersion('${version}')`);
    assert.equal(call(folder, 'version.js', `versionProblems('${version}')`), '');
  }
});

slow('a release needs the first section of the changelog, with a change in it', (t) => {
  const folder = copyOf(t);
  const problems = (text: string): string => {
    writeFileSync(join(folder, 'CHANGELOG.md'), text);
    return call(folder, 'checks.js', "changelogProblems('9.1.0')");
  };
  assert.equal(problems('## 9.1\n\n- A change.\n'), '');
  assert.equal(problems('## 9.1 (2030-01-31)\n\n- A change.\n'), '');
  assert.match(problems('## 9.0\n\n- A change.\n'), /must begin with "## 9.1"/);
  assert.match(problems('## 9.1\n\n## 9.0\n\n- A change.\n'), /lists no change/);
});

slow(
  'a released sample must stay, unless it is a file of the wire that a newer one had replaced',
  (t) => {
    const folder = copyOf(t);
    const wire = join(folder, 'test/golden/wire');
    mkdirSync(wire, { recursive: true });
    const write = (release: string, hex: string): void =>
      writeFileSync(join(wire, `${release}.json`), JSON.stringify({ release, entries: [{ hex }] }));
    for (const [at, hex] of ['00', '01', '02'].entries()) write(`1.${at + 8}.0`, hex);
    writeFileSync(join(wire, '../tables.txt'), 'stored');
    const writeFiles = (samples: object): void =>
      writeFileSync(join(wire, '../files-of-releases.json'), JSON.stringify(samples, null, 2));
    writeFiles({ '1.8': { file: 'old' } });
    const git = (...args: string[]): string =>
      execFileSync('git', args, { cwd: folder, encoding: 'utf8' }).trim();
    git('init', '--quiet');
    git('add', '.');
    const changed = `changedSamples('${git('write-tree')}')`;
    rmSync(join(wire, '1.9.0.json'));
    writeFiles({ '1.8': { file: 'changed' } });
    assert.match(call(folder, 'checks.js', changed), /^\S+files-of-releases\.json$/);
    writeFiles({ '1.8': { file: 'old' }, '1.9': { file: 'new' } });
    assert.equal(call(folder, 'checks.js', changed), '');
    rmSync(join(wire, '../tables.txt'));
    write('1.10.0', '03');
    assert.match(call(folder, 'checks.js', changed), /^\S+tables\.txt\n\S+1\.10\.0\.json$/);
  },
);

slow("a figure's command is refused if its script, option or row is gone", NEEDS_UNIX, (t) => {
  const folder = copyOf(t, 'package.json', 'docs/reference/performance.md', 'benchmarks/README.md');
  for (const path of ['sim', 'benchmarks/main.ts']) symlinkSync(resolve(path), join(folder, path));
  const page = join(folder, 'docs/reference/performance.md');
  writeFileSync(page, 'npm run bench -- --rows aes-gcm # fine\nnpm run bench -- proxy --runs 3\n');
  appendFileSync(page, '`npm run gone`\nnpm run bench -- --rows gone\n');
  writeFileSync(
    join(folder, 'benchmarks/README.md'),
    '`npm run NAME`\n## Further results\nnpm run sim -- life --gone\n',
  );
  assert.match(
    call(folder, 'checks.js', 'figureProblems()'),
    /^.*no such script\n.*no row matches gone\n.*--gone.*$/,
  );
});
