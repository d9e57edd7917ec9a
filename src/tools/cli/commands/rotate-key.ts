import type { RotationLine } from '../../../cluster/index.ts';
import { printable } from '../../../runtime/index.ts';
import type { Surveyed } from '../../survey/index.ts';
import { answeredOf, describeAdmitting, isAiling, linesOf } from '../../survey/index.ts';
import type { Command } from '../command.ts';
import type { Session } from '../connect.ts';
import { EXIT, Failure } from '../failure.ts';
import { holdersOf } from '../holders.ts';
import { AFTER_A_LEAK, isWaitingForKey } from '../keys/key-change.ts';
import { printResult } from '../output.ts';

/** `networkdb rotate-key`: has a member rotate the key, and waits for all others. */
export const rotateKey: Command = {
  summary: 'gives the cluster a new random key',
  details: 'Your own key still lets a process join afterwards, so this is no cure for a leak.',
  run: async (context) => {
    const { clusterView, terminal } = context;
    const session = await context.session();
    const before = await clusterView.survey();
    let latest = before;
    if (clusterView.isDivided) {
      const text =
        before.groups.length > 1
          ? 'the cluster is split, so only one group would get the key: see networkdb status'
          : 'members are cut off and would not get the key: see networkdb status, and forget those that are gone for good';
      throw new Failure(EXIT.problem, text);
    }
    if (isWaitingForKey(answeredOf(before))) {
      const text =
        'the members are in the middle of a change of key: networkdb keys shows how to finish it';
      throw new Failure(EXIT.problem, text);
    }
    const fingerprint = await order(session);
    terminal.tell(`the members are switching to the key ${fingerprint}`);
    let missing: readonly string[] = session.nodes.map(({ name }) => name);
    const deadline = session.client.now() + TIMEOUT_MS;
    while (session.client.now() < deadline) {
      await session.client.pause(POLL_MS);
      // A seed may be between two keys.
      const survey = await session.surveyor.inquire().catch(() => null);
      if (survey === null) continue;
      latest = survey;
      missing = survey.members
        .filter((member) => !hasOnly(member, fingerprint))
        .map(({ name }) => name);
      if (missing.length === 0) break;
    }
    const failed = latest.members
      .filter((one) => one.state === 'dead' && isAiling(one))
      .map(({ name }) => name);
    const who = failed.length === 0 ? 'all members' : 'the running members';
    const answered = answeredOf(latest);
    const admits = [...new Set(answered.flatMap(({ status }) => status.admits))].sort();
    const advice =
      missing.length === 0
        ? `rotating shuts nobody out; ${AFTER_A_LEAK}`
        : 'see with networkdb status why those members do not answer';
    await printResult(context, { fingerprint, missing, failed, admits }, [
      missing.length === 0
        ? `${who} use ${fingerprint} to encrypt`
        : `these members have not confirmed the new key: ${missing.join(', ')}`,
      ...(failed.length === 0
        ? []
        : [`these members have failed and did not get it: ${failed.join(', ')}`]),
      ...(answered.length === 0 ? [] : [describeAdmitting(answered)]),
      `next: ${advice}`,
    ]);
    return missing.length === 0 ? EXIT.fine : EXIT.problem;
  },
};

/** Asks one member to start; its answer ends when its keys change. @returns the new key's fingerprint */
async function order(session: Session): Promise<string> {
  const [holder] = holdersOf(session);
  let fingerprint: string | null = null;
  try {
    const answer = session.client.ask(holder?.via ?? session.seed, { ask: 'rotate' });
    for await (const line of linesOf<RotationLine>(answer)) {
      if (typeof line.fingerprint === 'string') fingerprint = printable(line.fingerprint);
    }
  } catch (error) {
    const { message } = error as Error;
    if (fingerprint === null || message.includes('failed to answer'))
      throw new Failure(EXIT.problem, message);
  }
  if (fingerprint === null) throw new Failure(EXIT.problem, 'the member did not report a new key');
  return fingerprint;
}

/** Members that are gone count as done. A member whose query failed does not, unless another has just asked it. */
function hasOnly({ status, indirect, queryError }: Surveyed, fingerprint: string): boolean {
  const relayed = indirect !== null && indirect.through !== null ? indirect.status : null;
  if (queryError !== null && relayed === null) return false;
  const keys = (status ?? relayed)?.keys;
  return keys === undefined || (keys.length === 1 && keys[0]?.fingerprint === fingerprint);
}

const POLL_MS = 500;
const TIMEOUT_MS = 60_000;
