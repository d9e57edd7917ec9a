// VitePress reads this from the folder of staged pages, where ../pages.js has put the menu beside it.
import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';

const menu = JSON.parse(readFileSync(new URL('menu.json', import.meta.url), 'utf8'));

/** The anchors that GitHub gives to headings, so that one link works there and here. */
const slugify = (heading) =>
  heading
    .toLowerCase()
    .replace(/[^\p{L}\p{N}_ -]/gu, '')
    .replaceAll(' ', '-');

export default {
  title: 'networkdb',
  description:
    'Node.js replicas that know each other, share tables and send messages, with no server to run.',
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
      // Vue would otherwise evaluate double braces in inline code.
      const inline = markdown.renderer.rules.code_inline;
      markdown.renderer.rules.code_inline = (...token) =>
        inline(...token).replace('<code', '<code v-pre');
    },
  },
  themeConfig: {
    nav: [
      { text: 'Guide', link: '/docs/guide' },
      { text: 'Options', link: '/docs/options' },
      { text: 'API', link: '/api/index.html', target: '_self' },
    ],
    sidebar: menu,
    search: { provider: 'local', options: { detailedView: true } },
  },
};
