// Writes the API reference from the doc comments, with TypeDoc.
import { readFileSync } from 'node:fs';

import { importTool } from './install.js';

/** The front page lists the entry points in this order: the main job first, and the layers below it last. */
const BY_USE = [
  '.',
  './registry',
  './http',
  './diagnostics',
  './opentelemetry',
  './simulator',
  './discovery',
  './cron',
  './rate-limit',
  './kubernetes',
  './etcd',
  './express-session',
  './keyv',
  './socket.io',
  './nestjs',
  './nestjs-throttler',
  './graphql-subscriptions',
  './gateway',
  './agent',
  './memberlist',
  './codec',
];

const { name, exports } = JSON.parse(readFileSync('package.json', 'utf8'));
const unlisted = Object.keys(exports).filter(
  (path) => exports[path].types && !BY_USE.includes(path),
);
if (unlisted.length > 0)
  throw new Error(`scripts/site/api.js does not list ${unlisted.join(', ')}`);
const subpaths = BY_USE.map((path) => [path, exports[path]]);
const sourceOf = ({ types }) => types.replace('dist', 'src').replace('.d.ts', '.ts');

const OPTIONS = {
  name: `${name} API`,
  entryPoints: subpaths.map(([, target]) => sourceOf(target)),
  readme: 'none',
  navigationLinks: { Manual: process.env.SITE_BASE ?? '/' },
  markdownItOptions: { linkify: false }, // "socket.io" is a name, not an address
  disableSources: true,
  excludeExternals: true,
  excludeInternal: true,
  excludePrivate: true,
  skipErrorChecking: true, // the build does that
  searchInComments: true,
  sortEntryPoints: false,
  useFirstParagraphOfCommentAsSummary: true,
  highlightLanguages: ['typescript', 'javascript', 'bash', 'json', 'yaml'],
  ignoredHighlightLanguages: ['text'],
  validation: { notDocumented: true, notExported: false },
  // Methods of the shapes that other packages' objects must have.
  intentionallyNotDocumented: [
    'networkdb.ProtobufType.encode.__type.finish',
    'networkdb.Schema.__type.parse',
    'networkdb.Schema.__type.~standard.__type.validate',
  ],
  requiredToBeDocumented: [
    'Module',
    'Class',
    'Interface',
    'TypeAlias',
    'Function',
    'Variable',
    'Method',
  ],
};

/**
 * Removes each constructor that needs a type which the package does not export. Only the library can call it, and users
 * get the object from a method. An `@internal` tag would also remove it from the declarations, which must not change.
 */
function hideInternalConstructors(project, { Constructor }) {
  const isInternal = ({ flags, type }) =>
    !flags.isOptional &&
    type.type === 'reference' &&
    type.package === name &&
    !type.reflection &&
    !type.refersToTypeParameter;
  for (const member of project.getReflectionsByKind(Constructor)) {
    if (member.signatures?.every(({ parameters = [] }) => parameters.some(isInternal)))
      project.removeReflection(member);
  }
}

/** @returns false if an export or an option lacks its description, or a comment has a dead link */
export async function writeApiReference(folder) {
  const { Application, ReflectionKind, TSConfigReader } = await importTool('typedoc');
  const app = await Application.bootstrap(OPTIONS, [new TSConfigReader()]);
  const entries = app.getEntryPoints();
  // Name each module as users import it.
  entries.forEach((entry, at) => (entry.displayName = subpaths[at][0].replace('.', name)));
  const project = app.converter.convert(entries);
  hideInternalConstructors(project, ReflectionKind);
  app.validate(project);
  for (const type of project.getReflectionsByKind(ReflectionKind.Interface)) {
    if (!type.name.endsWith('Options')) continue;
    for (const option of type.getChildrenByKind(ReflectionKind.Property)) {
      if (!option.hasComment())
        app.logger.warn(`${option.getFriendlyFullName()} has no description`);
    }
  }
  await app.generateDocs(project, folder);
  return !app.logger.hasErrors() && !app.logger.hasWarnings();
}
