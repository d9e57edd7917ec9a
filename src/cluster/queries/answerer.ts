import { sleep } from '../../runtime/index.ts';
import type { Answerer, AnswerLine, Uses } from '../../memberlist/index.ts';
import type { KeysContext } from '../keys/key-manager.ts';
import { newRotation } from '../keys/rotate-key.ts';
import type { AskContext } from './ask-member.ts';
import { askMember } from './ask-member.ts';
import type { ForwardContext } from './forward.ts';
import { forward } from './forward.ts';
import type { Journal } from './journal.ts';
import type { RotationLine } from './lines.ts';
import type { PathContext } from './path-tests.ts';
import { probePaths } from './path-tests.ts';
import type { StatusContext } from './status.ts';
import { statusReporter } from './status.ts';

/** Answers membership queries and passes all others to the layer above. */
export function createAnswerer(
  context: Uses<'delegates' | 'events'> &
    StatusContext &
    KeysContext &
    PathContext &
    ForwardContext & { readonly journal: Journal },
): Answerer {
  const { journal } = context;
  const status = statusReporter(context, journal);
  return (query, signal, body) => {
    const { ask, members } = query;
    if (ask === 'status') return status(signal);
    if (ask === 'relay') return relay(context, String(query['name']), signal);
    if (ask === 'forward') return forward(context, query, signal, body);
    if (ask === 'events') return journal.all();
    if (ask === 'probe') return probePaths(context, Array.isArray(members) ? members : [], signal);
    if (ask === 'rotate') return rotate(context);
    const answer = context.delegates.above?.answer(query, signal, body) ?? null;
    return ask === 'forget' ? forget(context, String(query['name']), answer) : answer;
  };
}

/**
 * Fetches the status of another member, for a client that cannot reach it. It contacts only nodes in the member table,
 * so a client cannot make it dial other addresses.
 */
async function* relay(
  context: PathContext & AskContext,
  name: string,
  signal: AbortSignal,
): AsyncGenerator<AnswerLine, void> {
  const record = context.table.get(name);
  if (record === undefined || record.isLocal) return;
  yield* askMember(context, record.address, { ask: 'status' }, RELAY_MS, { signal });
}

/** Stops trying to reconnect to a failed member, after the layer above has forgotten it. */
async function* forget(
  { rejoin }: PathContext,
  name: string,
  above: ReturnType<Answerer>,
): AsyncGenerator<AnswerLine, void> {
  yield* (await above) ?? [];
  rejoin.lost.delete(name);
}

/**
 * Rotates the cluster to a random key. The stream may break off during the rotation, so the new key's fingerprint is
 * sent before the rotation starts. If the rotation fails, the error follows in a later line.
 */
async function* rotate(
  context: Uses<'config' | 'ports'> & KeysContext,
): AsyncGenerator<RotationLine, void> {
  const rotation = newRotation(context, { revoke: false });
  yield { fingerprint: rotation.key.fingerprint };
  await sleep(context.ports.clock, READ_GRACE_MS);
  await new Promise<void>((resolve, reject) => {
    context.keyManager.coordinator.order(rotation, (error) => {
      if (error === null) resolve();
      else reject(error);
    });
  });
}

/** Time allowed for the client to read the new fingerprint. */
const READ_GRACE_MS = 500;
const RELAY_MS = 1_500;
