import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/** Each page, with the heading from which on its programs are about drivers. `drivers/pages.ts` runs those. */
const PAGES = {
  'docs/use/express.md': 'Share sessions and rate limits',
  'docs/use/fastify.md': 'Share sessions',
  'docs/start/frameworks.md': 'Find your driver',
  'docs/use/nestjs.md': 'Replace Redis',
};
const PROGRAM = /^\/\/ ([\w./-]+\.(?:mjs|ts))\n[^]*?(?=^```)/gm;

/** The reader's own part of the recipe for NestJS. */
const APP_MODULE = `
  import { Module } from '@nestjs/common';
  import { ClusterModule } from './cluster.module.js';
  import { OrdersController } from './orders.controller.js';

  @Module({ imports: [ClusterModule], controllers: [OrdersController] })
  export class AppModule {}`;

/**
 * Saves the manual's backends and gateways under the names in their first lines. It adds `src/main-on-fastify.ts`, which
 * runs the same NestJS module on the Fastify adapter.
 *
 * @returns the names
 */
export function savePrograms(folder: string): string[] {
  const text = Object.entries(PAGES).map(textAbove).join('\n');
  const programs = new Map(Array.from(text.matchAll(PROGRAM), ([code, name = '']) => [name, code]));
  const names = [...programs.keys()];
  programs.set('src/app.module.ts', APP_MODULE);
  programs.set('src/main-on-fastify.ts', onFastify(programs.get('src/main.ts') ?? ''));
  mkdirSync(join(folder, 'src'));
  for (const [name, code] of programs) writeFileSync(join(folder, name), code);
  return names;
}

function textAbove([page, heading]: [string, string]): string {
  const [text = '', rest] = readFileSync(page, 'utf8').split(`\n## ${heading}\n`);
  assert.ok(rest !== undefined, `${page} has lost a heading`);
  return text;
}

function onFastify(main: string): string {
  const code = main
    .replace('create(AppModule', '$&, new FastifyAdapter()')
    .replace('?? 3000', "$&, '0.0.0.0'");
  return `import { FastifyAdapter } from '@nestjs/platform-fastify';\n${code}`;
}
