import { keyFingerprint } from '../../codec/index.ts';
import type { MemberContext } from '../member-context.ts';
import type { ClusterKeys } from '../keys/rotation/cluster-keys.ts';
import { newKey } from '../keys/rotation/rotate-key.ts';
import type { Pings } from './probes.ts';
import { probePaths } from './probes.ts';
import type { Answerer, AnswerLine } from './question.ts';
import type { StatusParts } from './status.ts';
import { Status } from './status.ts';

/** The components needed to answer operator queries. */
export interface AnswererParts extends StatusParts, Pings {
  readonly clusterKeys: ClusterKeys;
}

/** Answers membership queries and passes all others to the layer above. */
export function createAnswerer(context: MemberContext, parts: AnswererParts): Answerer {
  const status = new Status(context, parts);
  const { above } = context.delegates;
  return (question, signal) => {
    switch (question.ask) {
      case 'status':
        return status.report().then((lines) => joined(lines, above?.status() ?? []));
      case 'probe': {
        const { members } = question;
        return probePaths(context, parts, Array.isArray(members) ? members : []);
      }
      case 'rotate':
        return rotate(context, parts.clusterKeys);
    }
    return above?.answer(question, signal) ?? null;
  };
}

/**
 * Rotates the cluster to a random key. A key change closes the stream, so the new fingerprint is sent
 * before the rotation starts. Any error follows it.
 */
async function* rotate(
  context: MemberContext,
  clusterKeys: ClusterKeys,
): AsyncGenerator<AnswerLine, void> {
  const key = newKey(context, clusterKeys, {});
  yield { fingerprint: keyFingerprint(key) };
  await new Promise<void>((resolve) => {
    context.ports.clock.schedule(READ_GRACE_MS, resolve);
  });
  const rotation = { key, isGiven: false, isRevoking: false, isByFile: false, isAutomatic: false };
  await new Promise<void>((resolve, reject) => {
    clusterKeys.rotate(rotation, (error) => {
      if (error === null) resolve();
      else reject(error);
    });
  });
}

function* joined(...lists: readonly Iterable<AnswerLine>[]): Generator<AnswerLine, void> {
  for (const lines of lists) yield* lines;
}

/** Time allowed for the client to read the new fingerprint. */
const READ_GRACE_MS = 500;
