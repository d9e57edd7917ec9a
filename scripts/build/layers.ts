// Node spends more time finding and reading a module than running it. Left to itself, the bundler makes a file for
// each combination of entry points that share a module, and the main entry would load over thirty.
import { build, type Rolldown, type UserConfig } from 'tsdown';

/** Entry points that load whole layers of the library. All others are add-ons, which need only a little of it. */
const LARGE = /^(index$|codec\/|cluster\/|simulator\/|cli\/)/;

/**
 * The files that the main entry loads, lowest first, with their entry points. A module goes into the first file whose
 * entry points need it, so the files form no cycle, and an add-on loads only the first.
 */
const LAYERS: Record<string, (entry: string) => boolean> = {
  common: (entry) => !LARGE.test(entry),
  codec: (entry) => entry === 'codec/public',
  memberlist: (entry) => entry === 'cluster/public',
  networkdb: (entry) => entry === 'index',
};

/** Groups the modules of the main entry into layers. A trial build tells which modules each entry point needs. */
export async function layersOf(
  config: UserConfig & { entry: Record<string, string> },
): Promise<Rolldown.CodeSplittingOptions> {
  const trial = await build({
    ...config,
    config: false,
    write: false,
    clean: false,
    minify: false,
  });
  const files = trial.bundles.flatMap(({ chunks }) => chunks).filter((it) => it.type === 'chunk');
  const chunks = new Map(files.map((chunk) => [chunk.fileName, chunk]));
  const modulesOf = (entries: string[]): Set<string> => {
    const loaded = new Set(entries.map((entry) => `${entry}.js`));
    for (const file of loaded) for (const next of chunks.get(file)?.imports ?? []) loaded.add(next);
    return new Set([...loaded].flatMap((file) => chunks.get(file)?.moduleIds ?? []));
  };
  const ofMain = modulesOf(['index']);
  const groups = Object.entries(LAYERS).map(([name, isInLayer]) => {
    const modules = modulesOf(Object.keys(config.entry).filter(isInLayer)).intersection(ofMain);
    return { name, test: (id: string) => modules.has(id) };
  });
  return { groups, includeDependenciesRecursively: false };
}
