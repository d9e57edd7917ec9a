import assert from 'node:assert/strict';

import type { PublicApi } from './public-api.ts';
import { publicApi } from './public-api.ts';

/**
 * Requires that the table and the exceptions together name exactly what the API has of a kind.
 *
 * @param rows - a row's name may list several, separated by spaces
 * @param exceptions - by reason. `Clock.*` stands for all members of `Clock`
 */
export function assertComplete(
  kind: keyof PublicApi,
  rows: object,
  exceptions: Readonly<Record<string, string>>,
): void {
  const listed = [...Object.keys(rows), ...Object.values(exceptions)].join(' ').trim().split(/\s+/);
  const covers = (row: string, name: string): boolean =>
    row === name || (row.endsWith('.*') && name.startsWith(row.slice(0, -1)));
  const names = [...publicApi()[kind]];
  const missing = names.filter((name) => !listed.some((row) => covers(row, name)));
  const unknown = listed.filter((row) => !names.some((name) => covers(row, name)));
  assert.deepEqual({ missing, unknown }, { missing: [], unknown: [] });
}
