import { readFileSync } from 'node:fs';

import type { Rolldown } from 'tsdown';

/** Ships the licences of the packages whose code is in the bundle. */
export function licencesOf(names: readonly string[]): Rolldown.Plugin {
  const textOf = (name: string): string =>
    `${name}\n\n${readFileSync(`node_modules/${name}/LICENSE`, 'utf8')}`;
  return {
    name: 'licences',
    buildStart() {
      const source = names.map(textOf).join('\n\n');
      this.emitFile({ type: 'asset', fileName: 'THIRD-PARTY.txt', source });
    },
  };
}
