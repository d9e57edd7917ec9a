import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';

import manifest from '../package.json' with { type: 'json' };

/** Node's flag for a program that imports the package by its name, and should get the sources. */
export const FROM_SOURCE = `--import=${import.meta.resolve('./from-source.ts')}`;

const SOURCES = new Map(
  Object.entries(manifest.exports).flatMap(([path, target]) => {
    if (typeof target === 'string') return [];
    const source = target.default.replace(/^\.\/dist\/(.*)\.js$/, '../src/$1.ts');
    return [[path.replace('.', manifest.name), new URL(source, import.meta.url)] as const];
  }),
);

/** The source of an entry point, such as `networkdb/registry`. */
export function sourceOf(name: string): URL | undefined {
  return SOURCES.get(name);
}

/** The sources, as a stand-in for a folder with the built package. */
export const SOURCE_FOLDER: string = join(import.meta.dirname, '..', 'src');

/**
 * Imports an entry point from a built package, or from {@link SOURCE_FOLDER}.
 *
 * @param path - below `dist/`, such as `add-ons/registry/index.js`
 */
export async function importEntry<Module>(folder: string, path: string): Promise<Module> {
  const file = resolve(folder) === SOURCE_FOLDER ? path.replace(/\.js$/, '.ts') : path;
  return (await import(pathToFileURL(join(folder, file)).href)) as Module;
}
