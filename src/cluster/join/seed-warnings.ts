import { meaningOf, Warner } from '../../memberlist/index.ts';
import type { LogFields } from '../../runtime/index.ts';
import { GossipError, messageOf } from '../../runtime/index.ts';

/** The warnings about a seed source. */
export class SeedWarnings extends Warner {
  /** @param cause - what is wrong with the seeds, if that is known */
  alone(afterMs: number, cause: string | undefined, fields: LogFields): void {
    const text = `no other member was found within ${afterMs / 1_000} s: this node is running alone`;
    const advice = 'Its writes are on no other member: unless it is the only one, check its seeds';
    this.raise('WARN_ALONE', `${text}${cause ? `; ${cause}` : ''}. ${advice}`, fields);
  }

  seeds(message: string, fields: LogFields): void {
    const { error } = { ...fields };
    if (error === undefined || error instanceof GossipError)
      this.throttled('WARN_SEEDS', message, fields, message);
    else
      this.failure(
        { code: 'WARN_SEEDS', group: 'seeds', what: meaningOf(message) },
        message,
        fields,
      );
  }

  seedSourceFailed(error: unknown): void {
    const text = `the seed source failed: ${messageOf(error)}. Known members stay; repair it`;
    this.seeds(text, { error });
  }
}
