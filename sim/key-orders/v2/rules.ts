import { exposeTo } from '../../../src/cluster/key-state/moves.ts';
import { nextKeys } from '../../../src/cluster/key-state/next-keys.ts';
import { isUnannounced, operatorKeys, without } from '../../../src/cluster/key-state/state.ts';

/**
 * The rules of release 2.0: today's, except that a member announces all its keys when it gets a rotated one, and each key
 * under which it sends. `test/cluster/keys/pinned.test.ts` compares them with the results of that release.
 */
export const nextKeysOfRelease2: typeof nextKeys = (before, event, moment) => {
  const outcome = nextKeys(before, event, moment);
  const { keys } = outcome;
  const sealing = event.type === 'send' && event.kind !== 'ask' ? [event.seal] : [];
  const hasGained = event.type === 'start' || without(keys.sendable, before.sendable).length > 0;
  const announced = (hasGained ? operatorKeys(keys) : sealing).filter((key) =>
    isUnannounced(keys, key),
  );
  return announced.length === 0 ? outcome : { ...outcome, keys: exposeTo(keys, announced) };
};
