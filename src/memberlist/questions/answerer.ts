import { keyFingerprint } from '../../codec/index.ts';
import type { KeysContext } from '../keys/rotation/cluster-keys.ts';
import { newRotation } from '../keys/rotation/rotate-key.ts';
import { probePaths } from './probes.ts';
import type { Answerer, AnswerLine } from './question.ts';
import type { StatusContext } from './status.ts';
import { Status } from './status.ts';

/** Answers membership queries and passes all others to the layer above. */
export function createAnswerer(context: StatusContext & KeysContext): Answerer {
  const status = new Status(context);
  const { above } = context.delegates;
  return (question, signal) => {
    switch (question.ask) {
      case 'status':
        return status.report();
      case 'probe': {
        const { members } = question;
        return probePaths(context, Array.isArray(members) ? members : []);
      }
      case 'rotate':
        return rotate(context);
    }
    return above?.answer(question, signal) ?? null;
  };
}

/**
 * Rotates the cluster to a random key. A key change closes the stream, so the new fingerprint is sent
 * before the rotation starts. Any error follows it.
 */
async function* rotate(context: KeysContext): AsyncGenerator<AnswerLine, void> {
  const rotation = newRotation(context, {});
  yield { fingerprint: keyFingerprint(rotation.key) };
  await new Promise<void>((resolve) => {
    context.ports.clock.schedule(READ_GRACE_MS, resolve);
  });
  await new Promise<void>((resolve, reject) => {
    context.clusterKeys.driver.order(rotation, (error) => {
      if (error === null) resolve();
      else reject(error);
    });
  });
}

/** Time allowed for the client to read the new fingerprint. */
const READ_GRACE_MS = 500;
