// `npm run docs`: builds the site in site/ from the manual and the doc comments. It fails on a dead link, an
// undocumented export, an option without a default, and an outdated chart.
import { readFileSync, rmSync } from 'node:fs';

import { Application, Converter, ReflectionKind, TSConfigReader } from 'typedoc';

import { staleCharts } from './charts.js';
import { optionsPage } from './options.js';
import { CONTENTS, stagePages } from './pages.js';

const STAGE = '.test-dist/site';
const { name, exports } = JSON.parse(readFileSync('package.json', 'utf8'));
const subpaths = Object.entries(exports).filter(([, target]) => typeof target !== 'string');
const sourceOf = ({ types }) => types.replace('dist', 'src').replace('.d.ts', '.ts');

const app = await Application.bootstrap(
  {
    entryPoints: subpaths.map(([, target]) => sourceOf(target)),
    readme: `${STAGE}/README.md`,
    customCss: 'scripts/site/site.css',
    markdownItOptions: { linkify: false }, // "socket.io" is a name, not an address
    disableSources: true,
    excludeExternals: true,
    excludeInternal: true,
    excludePrivate: true,
    skipErrorChecking: true, // the build does that
    searchInComments: true,
    searchInDocuments: true,
    searchGroupBoosts: { Learn: 3, Operate: 3, 'Look up': 3 },
    sortEntryPoints: false,
    groupOrder: [...Object.keys(CONTENTS), '*'],
    navigation: { includeGroups: true, includeFolders: false },
    headings: { readme: false, document: false },
    highlightLanguages: ['typescript', 'javascript', 'bash', 'json', 'yaml', 'nginx'],
    ignoredHighlightLanguages: ['text'],
    validation: { notDocumented: true, notExported: false },
    // Methods of the shapes that other packages' objects must have.
    intentionallyNotDocumented: [
      'networkdb.ProtobufType.encode.__type.finish',
      'networkdb.Schema.__type.parse',
      'networkdb.Schema.__type.~standard.__type.validate',
    ],
    requiredToBeDocumented: ['Class', 'Interface', 'TypeAlias', 'Function', 'Variable', 'Method'],
  },
  [new TSConfigReader()],
);

const entries = app.getEntryPoints();
const options = optionsPage(entries[0].program, entries[0].sourceFile);
for (const problem of [...options.problems, ...staleCharts()]) app.logger.warn(problem);
rmSync(STAGE, { recursive: true, force: true });
app.options.setValue('projectDocuments', stagePages(STAGE, { 'docs/options.md': options.text }));

// Name each module as users import it, and list it under "API".
entries.forEach((entry, at) => (entry.displayName = subpaths[at][0].replace('.', name)));
app.converter.on(Converter.EVENT_END, ({ project }) => {
  const modules = project.groups.find(({ children }) => children[0].kindOf(ReflectionKind.Module));
  modules.title = 'API';
  const order = Object.keys(CONTENTS);
  project.groups.sort((a, b) => order.indexOf(a.title) - order.indexOf(b.title));
});

const project = app.converter.convert(entries);
app.validate(project);
for (const type of project.getReflectionsByKind(ReflectionKind.Interface)) {
  if (!type.name.endsWith('Options')) continue;
  for (const option of type.getChildrenByKind(ReflectionKind.Property)) {
    if (!option.hasComment()) app.logger.warn(`${option.getFriendlyFullName()} has no description`);
  }
}
await app.generateDocs(project, 'site');
if (app.logger.hasErrors() || app.logger.hasWarnings()) process.exitCode = 1;
