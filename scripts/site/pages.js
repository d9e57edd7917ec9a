// Copies the manual into a folder for VitePress. A linked source file becomes a page too, so that a reader of the
// site sees it instead of downloading it.
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  writeFileSync,
} from 'node:fs';
import { posix } from 'node:path';

/** The manual's table of contents. The site's menu shows its headings and the first link of each row. */
const CONTENTS = 'docs/README.md';

/** Pages for maintainers, which are no part of the manual. */
const INTERNALS = 'docs/internals/';

const LANGUAGES = {
  '.ts': 'ts',
  '.js': 'js',
  '.mjs': 'js',
  '.cjs': 'js',
  '.json': 'json',
  '.yaml': 'yaml',
  '.yml': 'yaml',
  '.sh': 'sh',
  '.conf': 'nginx',
  '.cfg': 'text',
  '': 'text',
};
const LINK_OR_CODE = /^ *```[^]*?^ *```|`[^`]*`|(?<=\]\()([^\s)#]+)/gm;
/** Declarations that let a test compile the next example. */
const GIVEN = /^<!-- given\n[^]*?^-->\n/gm;

/**
 * @returns the menu, as VitePress takes it
 * @throws Error if the table of contents lacks a page of docs/
 */
export function stagePages(folder) {
  // A set also iterates over what is added meanwhile, so this follows every link.
  const paths = new Set(['README.md', CONTENTS]);
  for (const path of paths) {
    const target = posix.join(folder, pageName(path));
    mkdirSync(posix.dirname(target), { recursive: true });
    if (!isPage(path)) {
      copyFileSync(path, target);
      continue;
    }
    const text = markdownOf(path).replace(LINK_OR_CODE, (all, link) => {
      if (link === undefined || URL.canParse(link)) return all;
      const linked = posix.join(posix.dirname(path), link);
      if (!existsSync(linked)) return all; // VitePress reports it
      paths.add(linked);
      return `./${pageName(link)}`;
    });
    writeFileSync(target, text);
  }
  return menu();
}

function menu() {
  const unlisted = new Set(
    readdirSync('docs', { recursive: true }).map((path) => `docs/${path.replaceAll('\\', '/')}`),
  );
  const sections = readFileSync(CONTENTS, 'utf8').split(/^## /m).slice(1);
  const groups = sections.map((section, index) => ({
    text: section.split('\n', 1)[0],
    // A newcomer sees only the first group's pages. VitePress also opens the group of the current page.
    collapsed: index > 0,
    items: [...section.matchAll(/^\| \[(.+?)\]\((.+?)\)/gm)].map(([, text, link]) => {
      const path = posix.join('docs', link);
      unlisted.delete(path);
      return { text, link: `/${pageName(path)}` };
    }),
  }));
  const missing = [...unlisted].filter(
    (path) => path.endsWith('.md') && !path.startsWith(INTERNALS) && path !== CONTENTS,
  );
  if (missing.length > 0) throw new Error(`${CONTENTS} does not list ${missing.join(', ')}`);
  return groups;
}

const isSource = (path) => posix.extname(path) in LANGUAGES;
const isPage = (path) => path.endsWith('.md') || isSource(path);

/** A source's page has no further dot in its name, or the link to it would look like a download. */
function pageName(path) {
  if (!isSource(path)) return path.replace(/README\.md$/, 'index.md');
  return posix.join(posix.dirname(path), `${posix.basename(path).replaceAll('.', '-')}.md`);
}

function markdownOf(path) {
  const text = readFileSync(path, 'utf8');
  if (!isSource(path)) return text.replace(GIVEN, '').replace(/^```ts run$/gm, '```ts');
  const name = path.replace(/^examples\/|^docs\/.*\//, '');
  return `# ${name}\n\n\`\`\`\`${LANGUAGES[posix.extname(path)]}\n${text}\`\`\`\`\n`;
}
