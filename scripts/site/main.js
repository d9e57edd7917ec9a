// `npm run docs`: builds the site in site/. VitePress makes the manual, and TypeDoc the API reference in site/api/.
// It fails on a dead link, an undocumented export, and an outdated chart or page of options.
// `npm run docs -- --serve` then serves the site on this machine. `--options` and `--charts` only rewrite those files.
import { cpSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';

import { writeApiReference } from './api.js';
import { staleCharts, writeCharts } from './charts.js';
import { importTool, installTools, TOOLS } from './install.js';
import { optionsProblems, writeOptions } from './options.js';
import { stagePages } from './pages.js';

const STAGE = join(TOOLS, 'pages');

async function buildSite(serves) {
  const problems = [...staleCharts(), ...(await optionsProblems())];
  installTools();
  rmSync(STAGE, { recursive: true, force: true });
  cpSync('scripts/site/vitepress', join(STAGE, '.vitepress'), { recursive: true });
  writeFileSync(join(STAGE, '.vitepress', 'menu.json'), JSON.stringify(stagePages(STAGE)));

  const vitepress = await importTool('vitepress');
  await vitepress.build(STAGE);
  if (!(await writeApiReference('site/api'))) problems.push('TypeDoc has complaints: see above');
  for (const problem of problems) console.error(problem);
  if (problems.length > 0) process.exitCode = 1;
  else if (serves) await vitepress.serve({ root: STAGE });
}

const flag = { type: 'boolean', default: false };
const { values } = parseArgs({ options: { serve: flag, options: flag, charts: flag } });
if (values.options) await writeOptions();
if (values.charts) writeCharts();
if (!values.options && !values.charts) await buildSite(values.serve);
