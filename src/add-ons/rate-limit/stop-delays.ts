import type { LocalNode } from '../../networkdb/index.ts';

/** The longest wait for an answer. It is below the 10 s after which a stop warns of a job that hangs. */
const ANSWER_MS = 8_000;
/** A member that had no room for this many messages in a row is not reading, so a longer wait would not help it. */
const STUCK_MESSAGES = 5;

/** An answer for which a stop waits. */
export interface AwaitedAnswer {
  readonly onSent: (hadRoom: boolean) => void;
  readonly end: () => void;
}

/**
 * Makes a stop wait for an answer. In a quick deploy, the only limiter with the counts stops just as its successor asks
 * for them.
 */
export function delayStop(node: LocalNode): AwaitedAnswer {
  const endJob = node.beginJob();
  const limit = node.clock.schedule(ANSWER_MS, endJob);
  const end = (): void => {
    limit.cancel();
    endJob();
  };
  let refused = 0;
  const onSent = (hadRoom: boolean): void => {
    refused = hadRoom ? 0 : refused + 1;
    if (refused === STUCK_MESSAGES) end();
  };
  return { onSent, end };
}
