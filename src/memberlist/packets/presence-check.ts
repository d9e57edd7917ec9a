import type { Pings } from '../delegates/pings.ts';
import { isRejection } from '../health/rejections.ts';
import type { Pinger } from './pinger.ts';

type Arguments = Parameters<Pings['answers']>;

/** Implements `Pings.answers`. */
export function checkPresence(
  pinger: Pinger,
  peer: Arguments[0],
  { timeoutMs, byStream, awaitsKey = false }: Arguments[1],
  done: Arguments[2],
): void {
  let isTurnedAway = false;
  let isTimeUp = false;
  let isAskingForKey = false;
  const end = (hasAnswered: boolean): void => {
    for (const cancel of cancels) cancel();
    done(hasAnswered, isTurnedAway);
  };
  const cancels = [
    pinger.check(peer, { timeoutMs, tries: 2, retryMs: timeoutMs / 2 }, (hasAnswered) => {
      isTimeUp = true;
      if (hasAnswered || !isAskingForKey) end(hasAnswered);
    }),
  ];
  if (!byStream) return;
  cancels.push(
    pinger.streamPing(
      peer,
      timeoutMs,
      (outcome, error) => {
        isAskingForKey = false;
        isTurnedAway = outcome === 'refused' || (error !== null && isRejection(error));
        if (outcome === 'answered' || isTimeUp) end(outcome === 'answered');
      },
      { onOtherKey: () => (isAskingForKey = awaitsKey) },
    ),
  );
}
