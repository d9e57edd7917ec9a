// Writes docs/reference/options.md from the doc comments of the options. Groups such as `probe` are flattened, which TypeDoc's
// page for a type does not do. `npm run docs -- --options` writes the page, and `npm run docs` checks it.
// The page leaves out `@remarks`, so put there what only the editor and the API reference should show. A remark about the default is
// refused, because the page would then show a default that does not always hold.
import { existsSync, readFileSync, writeFileSync } from 'node:fs';

import { format } from 'oxfmt';
import ts from 'typescript';

const PAGE = 'docs/reference/options.md';
const ENTRY = 'src/index.ts';

/** Options whose value is an object to call, not a group of further options. */
const WHOLE = /^(logger|tags|bindPorts|delegateVersion|runtime\.\w+)$/;

/** The options that most services set. They open the page. */
const COMMON = [
  'nodeName',
  'encryption.keys',
  'encryption.keyFile',
  'label',
  'bindPort',
  'advertiseAddress',
  'tables.file',
  'tags',
  'logger',
  'profile',
  'probe.intervalMs',
  'suspicion.mult',
  'gossip.intervalMs',
];

/** The options inside the protocol, and those for a single odd set-up. The page only names them. */
const RARE = {
  '': [
    'protocolVersion',
    'delegateVersion',
    'skipInboundLabelCheck',
    'requireNodeNames',
    'initialIncarnation',
    'maxDirectPacketBytes',
    'userMessageOrder',
  ],
  tables: ['route', 'bulkSyncTimeoutMs', 'oversize'],
  encryption: ['keyLogFile'],
  probe: ['indirectChecks', 'streamFallback', 'nacks'],
  suspicion: ['maxTimeoutMult', 'buddySystem', 'secondChance'],
  awareness: ['maxMult', 'loopHealth'],
  gossip: ['prompt', 'toTheDeadMs', 'userBroadcastShare'],
  dns: ['tcp', 'tcpFirst', 'configPath', 'tcpTimeoutMs', 'timeoutMs'],
  runtime: ['clock', 'random', 'entropy', 'transport', 'resolver', 'logger'],
};

const INTRO = `# Options

<!-- Generated from the doc comments by npm run docs -- --options. -->

\`joinCluster()\` and \`NetworkDB.create()\` take these options. A dot stands for a nested object, so
\`gossip.intervalMs\` is \`{ gossip: { intervalMs: 100 } }\`. Times are in milliseconds. The defaults are those of
\`NetworkDB.create()\`; \`joinCluster()\` reads [more of the environment](environment.md),
takes a port from [a range](network.md#ports), and also takes
\`seeds\`, \`waitForReady\`, \`timeoutMs\` and \`signal\`. [Tuning](../run/tuning.md) says which option to
change for which goal.`;

const RARE_INTRO = `## Rarely needed

Your editor and the API reference describe these, under the type \`NetworkDBOptions\`:`;

/** `test/limits/limits.test.ts` checks that the page of limits names each of them. */
const LIMITS = '## limits\n\n[Limits](limits.md) has these options, and says what happens at each.';

const pathOf = (group, name) => (group === '' ? name : `${group}.${name}`);

/** A doc comment as Markdown, with the names that it links to as code. */
function prose(parts) {
  return ts.displayPartsToString(parts).replace(/\{@link ([^\s}]+)\s*\}/g, '`$1`');
}

/** @returns the options by group, and a line for each fault of their doc comments */
function readOptions() {
  const { config } = ts.readConfigFile('tsconfig.json', ts.sys.readFile);
  const program = ts.createProgram(
    [ENTRY],
    ts.parseJsonConfigFileContent(config, ts.sys, '.').options,
  );
  const entryFile = program.getSourceFile(ENTRY);
  const checker = program.getTypeChecker();
  const exported = checker.getExportsOfModule(checker.getSymbolAtLocation(entryFile));
  const root = checker.getAliasedSymbol(exported.find(({ name }) => name === 'NetworkDBOptions'));
  const problems = [];
  const sections = new Map();

  const isGroup = (type) =>
    (type.isIntersection() || (type.flags & ts.TypeFlags.Object) !== 0) &&
    type.getCallSignatures().length === 0 &&
    type.getNumberIndexType() === undefined;

  function visit(type, group, intro) {
    const section = sections.get(group) ?? { intro, options: new Map() };
    sections.set(group, section);
    for (const option of type.getProperties()) {
      const tags = option.getJsDocTags(checker);
      if (tags.some(({ name }) => name === 'internal')) continue;
      const path = pathOf(group, option.name);
      const value = checker.getNonNullableType(checker.getTypeOfSymbol(option));
      const text = prose(option.getDocumentationComment(checker));
      const tag = (wanted) => prose(tags.find(({ name }) => name === wanted)?.text);
      const byDefault = tag('defaultValue');
      const groups = WHOLE.test(path)
        ? []
        : (value.isUnion() ? value.types : [value]).filter(isGroup);
      for (const inner of groups) visit(inner, path, text);
      if (groups.length > 0 || section.options.has(path)) continue;
      if (text === '') problems.push(`the option ${path} has no description`);
      if (byDefault === '') problems.push(`the option ${path} has no @defaultValue`);
      if (/\bdefaults?\b/i.test(tag('remarks')))
        problems.push(`the page omits what the @remarks of ${path} say of a default: move that`);
      const written = option.valueDeclaration ?? option.declarations[0];
      const shown = written.type.getText().replace(/\s+/g, ' ').replace(' | undefined', '');
      section.options.set(path, { path, shown, byDefault, text });
    }
  }

  visit(checker.getDeclaredTypeOfSymbol(root), '', '');
  return { sections, problems };
}

const linkTo = (path) => `[\`${path}\`](#${path.toLowerCase().replaceAll('.', '')})`;

function entry({ path, shown, byDefault, text }) {
  return `### ${path}\n\n${text}\n\nType: \`${shown}\`. Default: ${byDefault.replace(/\.$/, '')}.`;
}

async function optionsPage() {
  const { sections, problems } = readOptions();
  const all = new Map([...sections.values()].flatMap(({ options }) => [...options]));
  const rare = Object.entries(RARE).flatMap(([group, names]) =>
    names.map((name) => pathOf(group, name)),
  );
  problems.push(
    ...[...COMMON, ...rare].filter((path) => !all.has(path)).map((path) => `${path} is no option`),
  );
  const parts = [
    INTRO,
    `Most services need only these:\n${COMMON.map(linkTo).join(',\n')}.`,
    ...[...sections].flatMap(([group, { intro, options }]) => {
      if (group === 'limits') return [LIMITS];
      const described = [...options.values()].filter(({ path }) => !rare.includes(path));
      if (described.length === 0) return [];
      return [`## ${group === '' ? 'General' : group}`, intro, ...described.map(entry)];
    }),
    RARE_INTRO,
    rare.map((path) => `\`${path}\``).join(', '),
  ];
  const style = JSON.parse(readFileSync('.oxfmtrc.json', 'utf8'));
  const { code, errors } = await format(PAGE, parts.join('\n\n'), style);
  return { text: code, problems: [...problems, ...errors.map(({ message }) => message)] };
}

/** Returns a line for each fault of an option's doc comment, and one if the page is outdated. */
export async function optionsProblems() {
  const { text, problems } = await optionsPage();
  const isCurrent = existsSync(PAGE) && readFileSync(PAGE, 'utf8') === text;
  return isCurrent ? problems : [...problems, `${PAGE} is outdated: run npm run docs -- --options`];
}

export async function writeOptions() {
  const { text, problems } = await optionsPage();
  writeFileSync(PAGE, text);
  for (const problem of problems) console.error(problem);
}
