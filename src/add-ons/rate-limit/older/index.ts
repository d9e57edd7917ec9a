import type { Message } from '../message.ts';

/**
 * A limiter of 0.3 tells no date. It takes over the latest time that it hears and never goes back, so the others
 * must follow it for as long as it runs.
 */
export function opinionOf({ date, time }: Message): {
  readonly date: number;
  readonly isBinding: boolean;
} {
  return { date: date ?? time, isBinding: date === undefined };
}

/** How a limiter passes on its limits and hits. */
export interface HitSharing {
  noteLimit(limit: number): void;
  sendHit(key: string, cost: number, limit: number): void;
}

/** The exchange may belong to a copy of this package from before 1.5, in the same process. That one holds no hits. */
export function hitSharingOf(exchange: {
  readonly noteLimit?: HitSharing['noteLimit'];
  readonly sender: Pick<HitSharing, 'sendHit'> & { sendSoon(): void };
}): HitSharing {
  const { sender } = exchange;
  if (exchange.noteLimit === undefined)
    return { noteLimit: () => undefined, sendHit: () => sender.sendSoon() };
  return { noteLimit: exchange.noteLimit.bind(exchange), sendHit: sender.sendHit.bind(sender) };
}
