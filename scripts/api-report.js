// Keeps a report of the public declarations of each subpath in test/golden/api/, so that a changed type shows in
// review. Without --write it fails if a report is out of date. Needs dist/.
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { relative, resolve } from 'node:path';

import { CompilerState, Extractor, ExtractorConfig } from '@microsoft/api-extractor';

const REPORTS = resolve('test/golden/api');
const isWriting = process.argv.includes('--write');
const { exports } = JSON.parse(readFileSync('package.json', 'utf8'));
const entries = Object.entries(exports).filter(([, target]) => typeof target !== 'string');
const files = entries.map(([, { types }]) => resolve(types));
const compilerOptions = {
  target: 'es2023',
  module: 'nodenext',
  types: ['node'],
  skipLibCheck: true,
};
const quiet = { default: { logLevel: 'none' } };

function configOf(subpath, types) {
  return ExtractorConfig.prepare({
    configObjectFullPath: undefined,
    packageJsonFullPath: resolve('package.json'),
    configObject: {
      projectFolder: resolve('.'),
      mainEntryPointFilePath: resolve(types),
      compiler: { overrideTsconfig: { compilerOptions, files } },
      newlineKind: 'lf',
      apiReport: {
        enabled: true,
        reportFileName: `${subpath === '.' ? 'networkdb' : subpath.slice(2)}.api.md`,
        reportFolder: REPORTS,
        reportTempFolder: resolve('.scratch/api'),
      },
      messages: { extractorMessageReporting: quiet, tsdocMessageReporting: quiet },
    },
  });
}

mkdirSync(REPORTS, { recursive: true });
const configs = entries.map(([subpath, { types }]) => configOf(subpath, types));
const compilerState = CompilerState.create(configs[0], { additionalEntryPoints: files });
const changed = [];
for (const [at, [subpath]] of entries.entries()) {
  const messageCallback = (message) => (message.handled = message.logLevel !== 'error');
  const options = { localBuild: isWriting, compilerState, messageCallback };
  const { apiReportChanged, errorCount } = Extractor.invoke(configs[at], options);
  if (errorCount > 0) throw new Error(`the declarations of ${subpath} have errors: see above`);
  if (apiReportChanged) changed.push(relative('.', configs[at].reportFilePath));
}
// The extractor indents with spaces, and keeps the tabs of our declarations behind those.
for (const path of isWriting ? changed : [])
  writeFileSync(path, readFileSync(path, 'utf8').replace(/(?<=^ *)\t+/gm, ''));
const REVIEW = 'Check in the diff that released programs still compile.';
if (changed.length === 0) console.log(`declarations of ${entries.length} subpaths: as reported`);
else if (isWriting) console.log(`updated ${changed.join(', ')}\n${REVIEW}`);
else {
  console.error(`out of date: ${changed.join(', ')}\nRun npm run api:report. ${REVIEW}`);
  process.exitCode = 1;
}
