import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { posix } from 'node:path';
import { test } from 'node:test';

import type { SourceFile } from '../support/repo/source-files.ts';
import { readFiles } from '../support/repo/source-files.ts';
import { slow } from '../support/slow.ts';
import { NEEDS_UNIX } from '../support/systems.ts';

/*
 * Every relative link in a Markdown file must lead to an existing file, and its anchor to a heading.
 * In a page that the package ships, the file must be shipped too.
 */

const CODE_BLOCK = /^ *```[^]*?^ *```/gm;
const CODE_SPAN = /`[^`]*`/g;
/** The target in `[text](target)` or in `[name]: target`. */
const LINK_TARGET = /(?<=\]\(|^\[[^\]]+\]: )[^\s)]+/gm;

function relativeLinks(text: string): string[] {
  const targets = text.replace(CODE_BLOCK, '').replace(CODE_SPAN, '').match(LINK_TARGET) ?? [];
  return targets.filter((target) => !URL.canParse(target));
}

/** The anchors that GitHub gives to the headings. Repeated headings get a number. */
function anchors(text: string): string[] {
  const headings = text.replace(CODE_BLOCK, '').match(/(?<=^#+ ).+/gm) ?? [];
  const slugs = headings.map((heading) =>
    heading
      .toLowerCase()
      .replace(/[^\p{L}\p{N}_ -]/gu, '')
      .replaceAll(' ', '-'),
  );
  return slugs.map((slug, index) => {
    const repeats = slugs.slice(0, index).filter((earlier) => earlier === slug).length;
    return repeats === 0 ? slug : `${slug}-${repeats}`;
  });
}

function brokenLinks(page: SourceFile): string[] {
  return relativeLinks(page.text).filter((link) => {
    const [file = '', anchor = ''] = decodeURI(link).split('#');
    const path = posix.join(posix.dirname(page.path), file);
    if (file === '') return !anchors(page.text).includes(anchor);
    if (!existsSync(path)) return true;
    if (anchor === '' || !path.endsWith('.md')) return false;
    return !anchors(readFileSync(path, 'utf8')).includes(anchor);
  });
}

test('relative links and anchors in Markdown files resolve', () => {
  const roots = readdirSync('.').filter((name) => !/^(\.(?!ci$)|node_modules$|site$)/.test(name));
  const pages = readFiles(roots, ['.md']).filter(({ path }) => !path.includes('/node_modules/'));
  assert.ok(pages.flatMap(({ text }) => relativeLinks(text)).length > 0);
  assert.deepEqual(
    pages.flatMap((page) => brokenLinks(page).map((link) => `${page.path}: ${link}`)),
    [],
  );
});

test('every page exists that a message or a comment names', () => {
  const files = readFiles(
    ['src', 'examples', 'docs/operations'],
    ['.ts', '.tsx', '.mjs', '.yaml', '.json'],
  );
  const text = files.map((file) => file.text).join('\n');
  const paths = new Set(text.match(/(?<![\w/])docs\/[\w./-]+\.md(#[\w-]+)?/g));
  assert.ok(paths.has('docs/run/keys.md'));
  const links = [...paths].map((path) => `[page](${path})`).join('\n');
  assert.deepEqual(brokenLinks({ path: 'README.md', text: links }), []);
});

slow('the pages in the package link only to files in the package', NEEDS_UNIX, () => {
  const output = execFileSync('npm', ['pack', '--dry-run', '--json', '--ignore-scripts'], {
    encoding: 'utf8',
  });
  const [packed] = JSON.parse(output.slice(output.indexOf('['))) as [{ files: { path: string }[] }];
  const paths = packed.files.map(({ path }) => path);
  const pages = readFiles(paths, ['.md']);
  assert.ok(pages.some(({ path }) => path === 'docs/start/guide.md'));
  const dead = pages.flatMap(({ path, text }) =>
    relativeLinks(text)
      .map((link) => link.replace(/#.*/, ''))
      .filter((file) => file !== '' && !paths.includes(posix.join(posix.dirname(path), file)))
      .map((file) => `${path}: ${file}`),
  );
  assert.deepEqual(dead, []);
});

test('a missing file or heading is found, and code and URLs are ignored', () => {
  const text = [
    "# Go's `wire`",
    "## Go's `wire`",
    '[a](#gos-wire) [b](#gos-wire-1) [c](../README.md#networkdb) [d](../src)',
    '[e](https://example.org/absent.md) `[f](absent.md)`',
    '```sh\n# comment\n[g](absent.md)\n```',
    '![h](absent.svg) [i](#comment) [`j`](../README.md#absent)',
    '[k]: absent.md',
  ].join('\n');
  assert.deepEqual(brokenLinks({ path: 'docs/sample.md', text }), [
    'absent.svg',
    '#comment',
    '../README.md#absent',
    'absent.md',
  ]);
});
