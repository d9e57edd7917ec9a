import type { Command } from '../command.ts';
import type { Session } from '../connect.ts';
import { EXIT, Failure } from '../failure.ts';
import { holdersOf } from '../holders.ts';
import type { Surveyed } from '../survey.ts';
import { survey } from '../survey.ts';

/** `networkdb rotate-key`: the one command that changes something. */
export const rotateKey: Command = {
  summary: 'gives the cluster a new random key',
  run: async ({ session: connect, options, terminal }) => {
    const session = await connect();
    const fingerprint = await order(session);
    terminal.tell(`the members change to the key ${fingerprint}`);
    let missing: readonly string[] = [];
    for (let waitedMs = 0; waitedMs < PATIENCE_MS; waitedMs += LOOK_EVERY_MS) {
      await session.visitor.pause(LOOK_EVERY_MS);
      missing = (await survey(session))
        .filter((member) => !hasOnly(member, fingerprint))
        .map(({ name }) => name);
      if (missing.length === 0) break;
    }
    if (options.isJson)
      await terminal.write(`${JSON.stringify({ fingerprint, missing }, null, 2)}\n`);
    else if (missing.length === 0)
      await terminal.write(`all members use ${fingerprint}, and no other key\n`);
    else await terminal.write(`these members have not followed: ${missing.join(', ')}\n`);
    return missing.length === 0 ? EXIT.fine : EXIT.problem;
  },
};

/** Asks one member to start; its answer ends when its keys change. @returns the new key's fingerprint */
async function order(session: Session): Promise<string> {
  const [holder] = holdersOf(session);
  let fingerprint: string | null = null;
  try {
    for await (const line of session.visitor.ask(holder?.address ?? session.seed, {
      ask: 'rotate',
    })) {
      if (typeof line['fingerprint'] === 'string') fingerprint = line['fingerprint'];
    }
  } catch (error) {
    const { message } = error as Error;
    if (fingerprint === null || message.includes('failed to answer'))
      throw new Failure(EXIT.problem, message);
  }
  if (fingerprint === null) throw new Failure(EXIT.problem, 'the member did not report a new key');
  return fingerprint;
}

/** Members that are gone or report no status count as done. */
function hasOnly({ status }: Surveyed, fingerprint: string): boolean {
  const keys = status?.['keys'] as readonly { fingerprint: string }[] | undefined;
  return keys === undefined || (keys.length === 1 && keys[0]?.fingerprint === fingerprint);
}

const LOOK_EVERY_MS = 500;
const PATIENCE_MS = 60_000;
