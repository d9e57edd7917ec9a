import type { AnyBench } from '../framework/bench.ts';
import { benchOf } from '../framework/bench.ts';
import { NodeProcess } from './node-process.ts';
import type { Kind } from './node.ts';
import type { MakeCluster } from './cluster-play.ts';
import { PACE, playClusters } from './cluster-play.ts';

/** A cluster of `size` processes of one kind. */
export function memberlistsOf(kind: Kind, size: number, folder = ''): MakeCluster {
  return async () =>
    Promise.all(Array.from({ length: size }, async () => NodeProcess.start(kind, folder)));
}

const benchFor = (name: string, kind: Kind): AnyBench =>
  benchOf({
    name,
    subject: {},
    play: async (_, { size, parts }) => playClusters(memberlistsOf(kind, size), PACE, parts),
  });

/** Compares our cluster with swim's: first with each side's defaults, then with ours set to swim's intervals. */
export const besideSwim: AnyBench = benchFor('beside-swim', 'ours');
export const besideSwimFast: AnyBench = benchFor('beside-swim-fast', 'ours-fast');
