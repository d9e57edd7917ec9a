// VitePress reads this from the folder of staged pages, where ../pages.js has put the menu beside it.
import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';

const { description } = JSON.parse(readFileSync('package.json', 'utf8'));
const menu = JSON.parse(readFileSync(new URL('menu.json', import.meta.url), 'utf8'));

/** The anchors that GitHub gives to headings, so that one link works there and here. */
const slugify = (heading) =>
  heading
    .toLowerCase()
    .replace(/[^\p{L}\p{N}_ -]/gu, '')
    .replaceAll(' ', '-');

/** A table with a longer cell than this, beyond its first column, holds sentences. */
const LONGEST_FIGURE = 40;

/** Marks each table of sentences, and labels its cells with their column, so that a phone can show its rows as blocks. */
function labelTables({ tokens }) {
  let table, headings, column;
  tokens.forEach((token, at) => {
    const text = tokens[at + 1]?.children?.map(({ content }) => content).join('') ?? '';
    if (token.type === 'table_open') [table, headings] = [token, []];
    if (token.type === 'th_open') headings.push(text);
    if (token.type === 'tr_open') column = 0;
    if (token.type !== 'td_open') return;
    if (column > 0 && text.length > LONGEST_FIGURE) table.attrSet('class', 'sentences');
    if (column > 0 && headings.length > 2) token.attrSet('data-column', headings[column]);
    column += 1;
  });
}

/**
 * Ranks task pages first, then security, the reference and the rest. The top of a page comes before a section of the same name.
 * A code leads to its row among the errors or warnings. The browser gets this function as text.
 */
function boostDocument(id, term, { titles }) {
  if (/^(err|warn)_/.test(term) && /\/reference\/(errors|warnings)\./.test(id)) return 100;
  const ofTop = titles.length === 0 ? 2 : 1;
  // The guide's steps repeat the task pages.
  if (id.includes('/docs/start/guide.')) return 4 * ofTop;
  if (/\/docs\/(start|use|run)\//.test(id)) return 6 * ofTop;
  if (id.includes('/SECURITY.')) return 3 * ofTop;
  return (/\/docs\/reference\//.test(id) ? 1 : 0.3) * ofTop;
}

/** Forgives a typing mistake, but not in a term with a digit: 503 is not 502. The browser gets this function as text. */
function fuzzy(term) {
  return /\d/.test(term) ? false : 0.2;
}

/** Splits text into words, and keeps a name such as `WARN_LIMIT` whole. The browser gets this function as text. */
function tokenize(text) {
  return text.split(/[^\p{L}\p{N}_]+/u).filter((word) => word !== '');
}

export default {
  title: 'networkdb',
  description,
  base: process.env.SITE_BASE ?? '/',
  outDir: resolve('site'),
  // The menu and the index of pages are shared, not repeated in every page.
  metaChunk: true,
  ignoreDeadLinks: 'localhostLinks',
  markdown: {
    linkify: false, // "socket.io" is a name, not an address
    attrs: { disable: true },
    anchor: { slugify },
    config(markdown) {
      markdown.core.ruler.push('label-tables', labelTables);
      // VitePress's own rule drops the attributes of a table.
      markdown.renderer.rules.table_open = (tokens, at, _options, _env, renderer) =>
        `<table tabindex="0"${renderer.renderAttrs(tokens[at])}>\n`;
      // Vue would otherwise evaluate double braces in inline code.
      const inline = markdown.renderer.rules.code_inline;
      markdown.renderer.rules.code_inline = (...token) =>
        inline(...token).replace('<code', '<code v-pre');
    },
  },
  themeConfig: {
    nav: [
      { text: 'Guide', link: '/docs/start/guide' },
      { text: 'Options', link: '/docs/reference/options' },
      { text: 'API', link: '/api/index.html', target: '_self' },
    ],
    sidebar: menu,
    search: {
      provider: 'local',
      options: {
        detailedView: true,
        miniSearch: { options: { tokenize }, searchOptions: { boostDocument, fuzzy } },
      },
    },
  },
};
