import ts from 'typescript';

import type { ImportEdge, SourceFile } from './source-files.ts';
import { importsOf, parse, walkNodes } from './source-files.ts';

/*
 * The rules of the tidy test, as pure functions from files to findings. Each finding is one line that
 * starts with the path.
 */

/** The folders of src/, highest first. Imports point down this list. `root` is the facade, src/index.ts. */
const LAYERS = [
  'tools',
  'root',
  'drivers',
  'add-ons',
  'simulator',
  'networkdb',
  'coordination',
  'cluster',
  'memberlist',
  'codec',
  'runtime',
];

/** These layers may use only some of those below them, so that each entry point loads only what it needs. */
const MAY_ONLY_USE: Readonly<Record<string, readonly string[]>> = {
  root: LAYERS.slice(LAYERS.indexOf('networkdb')),
  drivers: ['add-ons', 'networkdb', 'runtime'],
  'add-ons': ['networkdb', 'runtime'],
  coordination: ['cluster', 'memberlist', 'runtime'],
  codec: [],
};

/** The paths below src/ that may use the Node runtime. */
const MAY_USE_NODE_RUNTIME = [
  // Their public edge falls back to the real clock, random generator and sockets.
  ...[
    'index.ts',
    'memberlist/',
    'cluster/',
    'coordination/',
    'networkdb/',
    'add-ons/',
    'tools/cli/',
  ],
  // The simulator needs the real event loop, a hash for its trace, and to print warnings.
  ...['simulate', 'trace', 'arguments'].map((name) => `simulator/${name}.ts`),
  // The session store formats a cookie's date, and reads no clock there. The other drivers hash names.
  'drivers/express-session/cookies.ts',
  'drivers/keyv/keys.ts',
  'drivers/nestjs/protocol.ts',
  'drivers/nestjs-throttler/storage.ts',
];

const NODE_RUNTIME = 'src/runtime/node/';
/** HTTP, HTTP/2, the proxy, servers and WebSockets have separate entry points, so that they load only when needed. */
const NODE_DOORS = [
  'index.ts',
  'http/index.ts',
  'http2/index.ts',
  'proxy/index.ts',
  'server/index.ts',
  'websocket/index.ts',
].map((path) => `${NODE_RUNTIME}${path}`);

/** Finds imports that break the layering or bypass a folder's index.ts. */
export function checkDirections(files: readonly SourceFile[]): string[] {
  return files.flatMap(importsOf).flatMap((edge) => {
    if (!edge.from.startsWith('src/') || !edge.to.startsWith('src/')) return leavesSrc(edge);
    const problem = directionProblem(edge);
    return problem === null ? [] : [`${edge.from}:${edge.line} imports ${edge.to}: ${problem}`];
  });
}

function leavesSrc(edge: ImportEdge): string[] {
  const isInside = edge.from.startsWith('src/');
  const isPath =
    edge.to.startsWith('.') ||
    /^(test|testkit|sim|examples|benchmarks|scripts|dist)\//.test(edge.to);
  return isInside && isPath ? [`${edge.from}:${edge.line} imports ${edge.to}: outside src/`] : [];
}

function directionProblem(edge: ImportEdge): string | null {
  const from = layerOf(edge.from);
  const to = layerOf(edge.to);
  const isToNode = edge.to.startsWith(NODE_RUNTIME);
  if (isToNode && !edge.from.startsWith(NODE_RUNTIME)) {
    const isAllowed = MAY_USE_NODE_RUNTIME.some((path) => edge.from.startsWith(`src/${path}`));
    if (!isAllowed) return `${from} may not use the Node runtime`;
    return NODE_DOORS.includes(edge.to) ? null : 'not through its index.ts';
  }
  if (doorOf(edge.from) === doorOf(edge.to)) return null;
  if (from === 'codec' && edge.to === 'src/runtime/errors.ts') return null;
  if (from === 'codec' && edge.to === 'src/runtime/bytes.ts') return null;
  if (from === 'codec' && edge.to === 'src/runtime/random.ts' && edge.isTypeOnly) return null;
  if (!LAYERS.includes(from)) return `the folder ${from} has no rule`;
  const below = MAY_ONLY_USE[from] ?? LAYERS.slice(LAYERS.indexOf(from));
  if (from !== to && !below.includes(to)) return `${from} may not use ${to}`;
  return edge.to === doorOf(edge.to) ? null : 'not through its index.ts';
}

/** These folders of src/ only hold other folders. */
export const GROUPS: readonly string[] = ['tools', 'drivers', 'add-ons', 'coordination'];

function layerOf(path: string): string {
  const parts = path.split('/');
  return parts.length === 2 ? 'root' : (parts[1] as string);
}

/** Returns the index.ts through which other folders reach a file. */
function doorOf(path: string): string {
  const folders = path.split('/').slice(0, -1);
  return [...folders.slice(0, GROUPS.includes(folders[1] ?? '') ? 3 : 2), 'index.ts'].join('/');
}

/** Finds import cycles, including type imports. Reports each once. */
export function checkCycles(files: readonly SourceFile[]): string[] {
  const targets = new Map<string, string[]>();
  for (const file of files) {
    targets.set(
      file.path,
      importsOf(file).map((edge) => edge.to),
    );
  }
  return cyclesOf(targets);
}

/** Finds folders directly below `root` that import each other, also by way of other folders or files there. */
export function checkFolderCycles(files: readonly SourceFile[], root: string): string[] {
  const roomOf = (path: string): string => path.split('/', root.split('/').length + 1).join('/');
  const targets = new Map<string, string[]>();
  for (const { from, to } of files.flatMap(importsOf)) {
    if (!from.startsWith(`${root}/`) || !to.startsWith(`${root}/`)) continue;
    const known = targets.get(roomOf(from)) ?? [];
    if (![roomOf(from), ...known].includes(roomOf(to)))
      targets.set(roomOf(from), [...known, roomOf(to)]);
  }
  return cyclesOf(targets);
}

function cyclesOf(targets: ReadonlyMap<string, readonly string[]>): string[] {
  const findings: string[] = [];
  const finished = new Set<string>();
  const open: string[] = [];
  const visit = (path: string): void => {
    if (finished.has(path)) return;
    const at = open.indexOf(path);
    if (at >= 0) {
      findings.push(`${[...open.slice(at), path].join(' -> ')}: a cycle`);
      return;
    }
    open.push(path);
    for (const next of targets.get(path) ?? []) visit(next);
    open.pop();
    finished.add(path);
  };
  for (const path of targets.keys()) visit(path);
  return findings;
}

/** The folders that others may enter only through their index.ts. */
const DOORS = [
  'src/memberlist/go/',
  'src/networkdb/copies/',
  'src/networkdb/go/',
  'src/networkdb/replication/',
];

/** Finds imports that get into one of those folders past its index.ts. */
export function checkDoors(files: readonly SourceFile[]): string[] {
  return files.flatMap(importsOf).flatMap(({ from, to, line }) => {
    const folder = DOORS.find((door) => to.startsWith(door) && !from.startsWith(door));
    const isFine = folder === undefined || to === `${folder}index.ts`;
    return isFine ? [] : `${from}:${line} imports ${to}: not through its index.ts`;
  });
}

const KINDS = 'src/networkdb/replica/peers/kinds.ts';
const MEMBERSHIP = /^src\/(memberlist|cluster)\//;

/** Expressions that ask what a peer runs: where each is looked for, and where it belongs. */
const PEER_QUESTIONS: readonly (readonly [within: RegExp, pattern: RegExp, home: string])[] = [
  [/^src\//, /^[\w.#?()]*\bfeatures\b[^&]* & \w[\w.]*$/, KINDS],
  [/^src\/networkdb\//, /^isGo\(/, 'src/networkdb/go/'],
  [MEMBERSHIP, /^[\w.#]*\bwire(\.name)? [!=]== '\w+'$/, 'src/memberlist/go/'],
  [MEMBERSHIP, /\bversions\[\d\]$/, 'src/memberlist/go/'],
  [MEMBERSHIP, /^[\w.#]*\bprotocolVersion [<>!=]=* \d+$/, 'src/memberlist/go/'],
];

/** Finds code that reads feature bits, or asks about Go, outside the place for that. */
export function checkPeerQuestions(files: readonly SourceFile[]): string[] {
  return files.flatMap((file) => {
    const { path } = file;
    const asked = PEER_QUESTIONS.filter(
      ([within, , home]) => within.test(path) && !path.startsWith(home),
    );
    const findings: string[] = [];
    walkNodes(parse(file), (node) => {
      const isExpression =
        ts.isBinaryExpression(node) ||
        ts.isElementAccessExpression(node) ||
        ts.isCallExpression(node);
      const found = isExpression && asked.find(([, pattern]) => pattern.test(node.getText()));
      if (found) findings.push(`${path}: ${node.getText()}: ask ${found[2]}`);
    });
    return findings;
  });
}

/** Whether a file has `new Date()` or `Date()`. The linter could ban only all uses of `Date`, including `Date.parse()`. */
export function callsDate(file: SourceFile): boolean {
  if (!/\bDate\b/.test(file.text)) return false;
  let isFound = false;
  walkNodes(parse(file), (node) => {
    if (ts.isNewExpression(node) || ts.isCallExpression(node))
      isFound ||= ts.isIdentifier(node.expression) && node.expression.text === 'Date';
  });
  return isFound;
}

const COLUMNS = ['when', 'retry'];

/** Finds undocumented error codes, and unknown, duplicate or incomplete entries. */
export function checkErrorDocs(codes: readonly string[], doc: SourceFile): string[] {
  const rows = [...doc.text.matchAll(/^\| `(ERR_\w+)` +\|(.*)$/gm)];
  const entries = new Map(rows.map(([, code = '', cells = '']) => [code, cells.split('|')]));
  const missing = codes.filter((code) => !entries.has(code)).map((code) => `${code} has no entry`);
  const findings = [...entries].flatMap(([code, cells]) => {
    if (!codes.includes(code)) return [`${code} is not an error code`];
    const empty = COLUMNS.filter((_, at) => (cells[at] ?? '').trim() === '');
    return empty.map((column) => `${code} has nothing in the column "${column}"`);
  });
  const listed = rows.length === entries.size ? [] : ['an entry appears twice'];
  return [...missing, ...findings, ...listed].map((problem) => `${doc.path}: ${problem}`);
}

// Split into parts, so that this file does not match itself.
const LEFTOVERS = ['TO' + 'DO', 'FIX' + 'ME', 'XX' + 'X', 'HA' + 'CK'];
const MACHINE_PATHS = ['/ho' + 'me/', '/Us' + 'ers/', '/ro' + 'ot/', '/wo' + 'rk/', 'C:' + '\\\\'];

/** Finds to-do markers and machine-specific paths. */
export function checkLeftovers(files: readonly SourceFile[]): string[] {
  const leftover = new RegExp(`\\b(${LEFTOVERS.join('|')})\\b`);
  const machinePath = new RegExp(`(^|[\\s'"\`(=])(${MACHINE_PATHS.join('|')})`);
  return files.flatMap(({ path, text }) =>
    text.split('\n').flatMap((line, index) => {
      if (leftover.test(line)) return [`${path}:${index + 1}: work left for later`];
      return machinePath.test(line) ? [`${path}:${index + 1}: a machine-specific path`] : [];
    }),
  );
}

/** Finds tests marked skip, todo or only. */
export function checkSwitchedOff(files: readonly SourceFile[]): string[] {
  const runner = new Set(['test', 'it', 'describe', 'suite', 't']);
  const switches = new Set(['skip', 'todo', 'only']);
  // Parsing all tests takes seconds, so a search of the text comes first.
  const pattern = new RegExp(`\\.\\s*(${[...switches].join('|')})\\b`);
  return files.flatMap((file) => {
    if (!pattern.test(file.text)) return [];
    const findings: string[] = [];
    walkNodes(parse(file), (node) => {
      if (!ts.isPropertyAccessExpression(node) || !switches.has(node.name.text)) return;
      if (!runner.has(node.expression.getText())) return;
      findings.push(`${file.path}: ${node.getText()}`);
    });
    return findings;
  });
}
