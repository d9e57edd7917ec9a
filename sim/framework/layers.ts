import { Session } from 'node:inspector/promises';

/**
 * Starts the CPU profiler.
 *
 * @returns a function that stops it and returns each source folder's share of the time, largest first. Entries with no
 *   file are Node internals, such as garbage collection, ciphers and hashes
 */
export function layerShares(): () => Promise<[layer: string, share: number][]> {
  const session = new Session();
  session.connect();
  const started = (async () => {
    await session.post('Profiler.enable');
    await session.post('Profiler.start');
  })();
  return async () => {
    await started;
    const { profile } = await session.post('Profiler.stop');
    session.disconnect();
    const layerOf = new Map<number, string>();
    for (const { id, callFrame } of profile.nodes) {
      const { url, functionName } = callFrame;
      const [, folder] = /\/(?:src|node_modules)\/([^/]+)\//.exec(url) ?? [];
      layerOf.set(id, folder ?? (url === '' ? functionName : 'node'));
    }
    const times = new Map<string, number>();
    let total = 0;
    for (const [at, id] of (profile.samples ?? []).entries()) {
      const layer = layerOf.get(id) ?? '';
      const time = profile.timeDeltas?.[at] ?? 0;
      if (layer === '(idle)') continue;
      times.set(layer, (times.get(layer) ?? 0) + time);
      total += time;
    }
    return [...times]
      .map(([layer, time]): [string, number] => [layer, time / total])
      .sort(([, a], [, b]) => b - a)
      .slice(0, 12);
  };
}
