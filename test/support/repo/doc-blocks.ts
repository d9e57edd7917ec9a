import { posix } from 'node:path';

import ts from 'typescript';

import type { SourceFile } from './source-files.ts';

/*
 * Code blocks of the documents. A block that opens with ```ts must compile, one with ```ts run must
 * also run to completion. An HTML comment directly above a block can declare the names that the
 * block assumes:
 *
 *     <!-- given
 *     declare const db: NetworkDB;
 *     -->
 */

/** One code block of a document. */
export interface DocBlock {
  /** Document and line of the opening fence: `README.md:12`. */
  readonly where: string;
  readonly code: string;
  readonly isRunnable: boolean;
}

const SUBPATHS: Readonly<Record<string, string>> = {
  networkdb: 'src/index',
  'networkdb/memberlist': 'src/cluster/public',
  'networkdb/codec': 'src/codec/public',
  'networkdb/discovery': 'src/coordination/discovery/index',
  'networkdb/etcd': 'src/coordination/etcd/index',
  'networkdb/cron': 'src/add-ons/cron/index',
  'networkdb/socket.io': 'src/drivers/socket.io/index',
  'networkdb/diagnostics': 'src/tools/diagnostics/index',
  'networkdb/gateway': 'src/add-ons/gateway/index',
  'networkdb/agent': 'src/add-ons/agent/index',
  'networkdb/kubernetes': 'src/coordination/kubernetes/index',
  'networkdb/registry': 'src/add-ons/registry/index',
  'networkdb/http': 'src/add-ons/http/index',
  'networkdb/rate-limit': 'src/add-ons/rate-limit/index',
  'networkdb/express-session': 'src/drivers/express-session/index',
  'networkdb/keyv': 'src/drivers/keyv/index',
  'networkdb/nestjs-throttler': 'src/drivers/nestjs-throttler/index',
  'networkdb/graphql-subscriptions': 'src/drivers/graphql-subscriptions/index',
  'networkdb/nestjs': 'src/drivers/nestjs/index',
  'networkdb/opentelemetry': 'src/drivers/opentelemetry/index',
  'networkdb/simulator': 'src/simulator/index',
};

/** What the blocks use of packages that this repository does not install. Their imports can then be shown. */
export const OTHER_PACKAGES = `
  declare module 'pg' {
    interface Client { query(text: string): Promise<{ rows: unknown[] }>; release(): void }
    export class Pool {
      constructor(options: object);
      on(event: 'error', listener: (error: Error) => void): this;
      connect(): Promise<Client>;
      query: Client['query'];
    }
  }
  declare module 'undici' { export { Pool } from 'undici-types' }
  declare module 'croner' { export class Cron { constructor(pattern: string, run: () => unknown) } }
  declare module 'node-cron' {
    const cron: {
      setRunCoordinator(coordinator: { shouldRun(key: string, ttlMs: number): Promise<boolean> }): void;
      schedule(pattern: string, run: () => unknown, options: object): void;
    };
    export default cron;
  }
  declare module 'express-rate-limit' { export function rateLimit(options: object): unknown }
`;

const BLOCK = /(?:^<!-- given\n((?:(?!-->).*\n)*)-->\n+)?^```(\w+)([^\n]*)\n([\s\S]*?)^```$/gm;

/** A block in any language, with the prose between it and the block before it. */
export interface FencedBlock extends DocBlock {
  readonly language: string;
  readonly lead: string;
}

/** The code blocks of a document, in order. */
export function fencedBlocks(doc: SourceFile): FencedBlock[] {
  let end = 0;
  return [...doc.text.matchAll(BLOCK)].map((match) => {
    const [whole, given = '', language = '', info = '', code = ''] = match;
    const fence = match.index + whole.indexOf('```');
    const where = `${doc.path}:${doc.text.slice(0, fence).split('\n').length}`;
    const lead = doc.text.slice(end, match.index).trim();
    end = match.index + whole.length;
    const isRunnable = info.trim().split(/\s+/).includes('run');
    return { where, code: `${given}${code}export {};\n`, isRunnable, language, lead };
  });
}

/** The TypeScript blocks of a document, in order. */
export function tsBlocks(doc: SourceFile): DocBlock[] {
  return fencedBlocks(doc).filter(({ language }) => language === 'ts');
}

/**
 * Compiles blocks against the sources, resolving the package's public import paths.
 *
 * @param folder - the virtual location of the blocks; nothing is written
 * @returns one line per error, with the block's location
 */
export function compileBlocks(blocks: readonly DocBlock[], folder: string): string[] {
  const virtual = new Map(
    blocks.map((block, at) => [posix.join(process.cwd(), folder, `block-${at}.ts`), block]),
  );
  const others = { where: 'other packages', code: OTHER_PACKAGES, isRunnable: false };
  virtual.set(posix.join(process.cwd(), folder, 'other-packages.d.ts'), others);
  const paths = Object.entries(SUBPATHS).map(([name, file]) => [name, [`./${file}.ts`]]);
  const options: ts.CompilerOptions = {
    target: ts.ScriptTarget.ES2023,
    lib: ['lib.es2023.d.ts', 'lib.es2024.string.d.ts', 'lib.esnext.disposable.d.ts'],
    module: ts.ModuleKind.NodeNext,
    types: ['node'],
    strict: true,
    exactOptionalPropertyTypes: true,
    noUncheckedIndexedAccess: true,
    skipLibCheck: true,
    allowImportingTsExtensions: true,
    noEmit: true,
    paths: Object.fromEntries(paths) as Record<string, string[]>,
  };
  const host = ts.createCompilerHost(options);
  const readFile = host.readFile.bind(host);
  const fileExists = host.fileExists.bind(host);
  host.readFile = (path) => virtual.get(path)?.code ?? readFile(path);
  host.fileExists = (path) => virtual.has(path) || fileExists(path);
  const getSourceFile = host.getSourceFile.bind(host);
  host.getSourceFile = (path, language, ...rest) => {
    const block = virtual.get(path);
    if (block === undefined) return getSourceFile(path, language, ...rest);
    return ts.createSourceFile(path, block.code, language, true);
  };
  const program = ts.createProgram([...virtual.keys()], options, host);
  // Check only the blocks. The build checks the sources.
  const diagnosticsOf = (path: string): readonly ts.Diagnostic[] => {
    const file = program.getSourceFile(path);
    return [...program.getSyntacticDiagnostics(file), ...program.getSemanticDiagnostics(file)];
  };
  return [...virtual.keys()].flatMap(diagnosticsOf).flatMap((diagnostic) => {
    const where = virtual.get(diagnostic.file?.fileName ?? '')?.where;
    const text = ts.flattenDiagnosticMessageText(diagnostic.messageText, ' ');
    return where === undefined ? [] : [`${where}: ${text}`];
  });
}

/**
 * A block as a JavaScript module that imports the sources.
 *
 * @param root - path from the module's folder to the project, `../..` for instance
 */
export function runnableModule(block: DocBlock, root: string): string {
  const { outputText } = ts.transpileModule(block.code, {
    compilerOptions: { target: ts.ScriptTarget.ESNext, module: ts.ModuleKind.ESNext },
  });
  const imported = /(from\s+|import\(|import\s+)(['"])([^'"]+)\2/g;
  return outputText.replace(imported, (all: string, lead: string, quote: string, name: string) => {
    const file = SUBPATHS[name];
    return file === undefined ? all : `${lead}${quote}${root}/${file}.ts${quote}`;
  });
}
