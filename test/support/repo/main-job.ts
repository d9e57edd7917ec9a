import type { DocBlock } from './doc-blocks.ts';
import { fencedBlocks } from './doc-blocks.ts';
import type { SourceFile } from './source-files.ts';
import { readFiles } from './source-files.ts';

/*
 * The JavaScript on the pages of the main job must compile as strict TypeScript too. A block is excused only if the next
 * one is its typed form: TypeScript, after a paragraph that begins with "In TypeScript". test/manual/ compiles the guide's files.
 */

const PAGES = [
  'README.md',
  'docs/start/first-call.md',
  'docs/use/service-discovery.md',
  'docs/use/load-balancing.md',
  'docs/use/routing.md',
  'docs/use/gateways.md',
  'docs/use/overload.md',
  'docs/use/settings.md',
  'docs/use/starting.md',
  'docs/run/deploy.md',
  'docs/run/keys.md',
  'docs/run/tuning.md',
];

/** The JavaScript blocks of a page that it does not show with types too. */
export function blocksForBoth(page: SourceFile): DocBlock[] {
  return fencedBlocks(page).filter(({ language }, at, all) => {
    const next = all[at + 1];
    return language === 'js' && !(next?.language === 'ts' && next.lead.startsWith('In TypeScript'));
  });
}

/** Those blocks of all pages of the main job. */
export function mainJobBlocks(): DocBlock[] {
  return readFiles(PAGES, ['.md']).flatMap(blocksForBoth);
}

/** Whether a block needs the HTTP clients that only test/apps/runtimes.ts installs, which therefore compiles it. */
export function usesClients({ code }: DocBlock): boolean {
  return /^import .* from '(ky|axios|@trpc\/client)';$/m.test(code);
}

/** Whether a block needs a package that only test/apps/gateways/ installs, which therefore compiles it. */
export function usesGatewayPackages({ code }: DocBlock): boolean {
  return /^import .* from '(pino|hono)';$/m.test(code);
}
