import type { MemberQueries } from '../../../cluster/index.ts';
import { mapSome, StateError } from '../../../runtime/index.ts';
import type { Uses } from '../../replica/context.ts';
import { isCurrent } from '../../replica/peers/kinds.ts';
import type { FailedMembers } from './failed-members.ts';

/** The result of `NetworkDB.forget`. */
export interface ForgetResult {
  /** How many members had counted it as failed, this one included. */
  readonly forgottenBy: number;
  /** The members that have not answered. They may still wait for it, so call again. Without a cluster key, only those on loopback answer. */
  readonly missing: readonly string[];
}

const WIDTH = 16;

/** Forgets a failed member here, and asks every other member to. @throws StateError if it has not failed */
export async function forgetEverywhere(
  state: Uses<'localName' | 'nodes'>,
  failed: FailedMembers,
  queries: MemberQueries,
  name: string,
): Promise<ForgetResult> {
  const { localName, nodes } = state;
  if (nodes.isActive(name)) {
    const text = `forget: ${name} has not failed, or is still running: stop it first`;
    throw new StateError('ERR_ARGUMENT_INVALID', text, { argument: 'name', value: name });
  }
  let forgottenBy = Number(failed.forget(name));
  const missing: string[] = [];
  const others = nodes.names('active').filter((it) => it !== localName && isCurrent(state, it));
  await mapSome(others, WIDTH, async (member) => {
    const address = nodes.get(member)?.address;
    try {
      for await (const line of address ? queries.ask(address, { ask: 'forget', name }) : [])
        if (line['wasFailed'] === true) forgottenBy += 1;
    } catch {
      missing.push(member);
    }
  });
  return Object.freeze({ forgottenBy, missing: Object.freeze(missing.sort()) });
}
