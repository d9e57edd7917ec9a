import { readdirSync, writeFileSync } from 'node:fs';
import { delimiter, join, resolve } from 'node:path';

import ts from 'typescript';

import type { App } from '../app.ts';

interface Override {
  readonly files: readonly string[];
  readonly rules: object;
}

/** Lints the drivers and their test code. `npm run lint` leaves them out, because their types need the frameworks. */
export async function lint(app: App): Promise<void> {
  const ours = ts.readConfigFile('.oxlintrc.json', ts.sys.readFile).config as {
    overrides: Override[];
  };
  const ofTestCode: Override = {
    files: ['./*.ts', 'contracts/*.ts', 'frameworks/*.ts'],
    rules: {
      ...ours.overrides.find(({ files }) => files.includes('test/**'))!.rules,
      // Nest declares its modules and options as classes.
      'typescript/no-extraneous-class': 'off',
      'typescript/no-unsafe-class-instance-assignment': 'off',
    },
  };
  const config = { ...ours, ignorePatterns: [], overrides: [...ours.overrides, ofTestCode] };
  writeFileSync(join(app.folder, '.oxlintrc.json'), JSON.stringify(config));
  const files = readdirSync(app.folder).filter((name) => name.endsWith('.ts'));
  const PATH = [resolve('node_modules', '.bin'), process.env['PATH']].join(delimiter);
  await app.run(['oxlint', ...files, 'contracts', 'examples', 'frameworks'], { PATH });
}
