import type { MemberCluster } from '../../testkit/memberlists.ts';
import type { OnProgress } from '../framework/progress.ts';
import { ignoreProgress } from '../framework/progress.ts';

/** Concurrent joins, few enough that the seed refuses none. */
const JOINS_AT_ONCE = 32;

/** Joins all nodes through the first, in batches. */
export async function joinAll(
  cluster: MemberCluster,
  nodes: readonly { readonly host: string; join(targets: readonly string[]): Promise<number> }[],
  onProgress: OnProgress = ignoreProgress,
): Promise<void> {
  const [first, ...others] = nodes;
  if (first === undefined) return;
  for (let at = 0; at < others.length; at += JOINS_AT_ONCE) {
    onProgress(at / others.length, `joined: ${at} of ${nodes.length}`);
    const some = others.slice(at, at + JOINS_AT_ONCE);
    await cluster.settle(Promise.all(some.map(async (node) => node.join([first.host]))));
  }
}
