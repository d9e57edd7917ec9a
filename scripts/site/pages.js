// Copies the manual into a folder for TypeDoc. A page gets its first heading as its title. A linked source file
// becomes a page too, so that a reader of the site sees it instead of downloading it.
import { copyFileSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { posix } from 'node:path';

/** The site's navigation, in order. A page that is only linked to is listed under the last heading. */
export const CONTENTS = {
  Learn: [
    'docs/guide.md',
    'docs/concepts.md',
    'docs/guarantees.md',
    'docs/alternatives.md',
    'docs/discovery.md',
    'docs/agents.md',
    'docs/socket.io.md',
    'docs/interop.md',
    'docs/simulator.md',
    'examples/README.md',
  ],
  Operate: [
    'docs/deploy.md',
    'docs/keys.md',
    'docs/monitor.md',
    'docs/troubleshoot.md',
    'docs/cli.md',
    'SECURITY.md',
  ],
  'Look up': [
    'docs/options.md',
    'docs/errors.md',
    'docs/limits.md',
    'docs/counters.md',
    'docs/performance.md',
    'CHANGELOG.md',
  ],
  API: [],
  Contribute: ['CONTRIBUTING.md', 'docs/internals/algorithms.md', 'docs/internals/protocol.md'],
  'Linked files': [],
};

const LANGUAGES = { '.ts': 'ts', '.js': 'js', '.mjs': 'js', '.yaml': 'yaml', '': 'text' };
const LINK_OR_CODE = /^```[^]*?^```|`[^`]*`|(?<=\]\()([^\s)#]+)/gm;

/**
 * @param generated - the text of pages that are not in the repository, by path
 * @returns the staged pages in the order of the navigation, without the README
 */
export function stagePages(folder, generated) {
  const listed = Object.entries(CONTENTS).flatMap(([group, paths]) =>
    paths.map((path) => [path, group]),
  );
  // A map also iterates over what is added meanwhile, so this follows every link.
  const groups = new Map([['README.md', null], ...listed]);
  const staged = [];
  for (const [path, group] of groups) {
    const target = posix.join(folder, pageName(path));
    mkdirSync(posix.dirname(target), { recursive: true });
    if (!isPage(path)) {
      copyFileSync(path, target);
      continue;
    }
    const text = generated[path] ?? markdownOf(path);
    const body = text.replace(LINK_OR_CODE, (all, link) => {
      if (link === undefined || URL.canParse(link)) return all;
      const linked = posix.join(posix.dirname(path), link);
      if (!existsSync(linked)) return all; // TypeDoc reports it
      if (!groups.has(linked)) groups.set(linked, 'Linked files');
      return pageName(link);
    });
    const title = JSON.stringify(/^# (.+)/.exec(text)[1]);
    writeFileSync(target, group ? `---\ntitle: ${title}\ngroup: ${group}\n---\n\n${body}` : body);
    if (group) staged.push(target);
  }
  return staged;
}

const isSource = (path) => posix.extname(path) in LANGUAGES;
const isPage = (path) => path.endsWith('.md') || isSource(path);
const pageName = (path) => (isSource(path) ? `${path}.md` : path);

function markdownOf(path) {
  const text = readFileSync(path, 'utf8');
  if (!isSource(path)) return text;
  const name = path.replace(/^examples\/|^docs\/.*\//, '');
  return `# ${name}\n\n\`\`\`\`${LANGUAGES[posix.extname(path)]}\n${text}\`\`\`\`\n`;
}
