import type { LocalNode } from '../../networkdb/index.ts';
import type { Logger } from '../../runtime/index.ts';
import { failureLogger, utf8Length, WarningThrottle, withMessage } from '../../runtime/index.ts';
import type { Credentials } from './messages.ts';

/** An agent's id, and until when its token is good. */
export interface AgentGrant {
  readonly id: string;
  /**
   * A date, or milliseconds since 1970. The agent reconnects with a fresh token before then.
   *
   * @defaultValue the connection does not expire
   */
  readonly expiresAt?: Date | number | undefined;
}

/** The decision about an agent. `unavailable` means that it may try again. */
export type Verdict =
  | { readonly id: string; readonly validForMs: number }
  | 'refused'
  | 'unavailable';

/** Runs the user's `authorize`. Its errors and results may contain the token, so only their type and frames are logged. */
export class Authorizer<Request> {
  readonly #node: Pick<LocalNode, 'clock' | 'logger'>;
  readonly #authorize: (hello: Credentials, request: Request) => unknown;
  readonly #throttle: WarningThrottle;
  readonly #failures: Logger;

  constructor(
    node: Pick<LocalNode, 'clock' | 'logger'>,
    authorize: (hello: Credentials, request: Request) => unknown,
  ) {
    this.#node = node;
    this.#authorize = authorize;
    this.#throttle = new WarningThrottle(node.clock);
    this.#failures = failureLogger(node.logger, node.clock);
  }

  /** Never rejects. */
  async decide(credentials: Credentials, request: Request): Promise<Verdict> {
    try {
      return this.#read(await this.#authorize(credentials, request));
    } catch (error) {
      const bug = BUGS.find((type) => error instanceof type);
      if (bug !== undefined) {
        const fields = {
          problem: `threw a ${bug.name}`,
          error: withMessage(error, '(hidden)', bug.name),
        };
        this.#failures.warn(fields, MAY_HAVE_A_BUG);
      }
      return isOutage(error) ? 'unavailable' : 'refused';
    }
  }

  #read(result: unknown): Verdict {
    if (result === undefined || result === null || result === false) return 'refused';
    const grant = typeof result === 'object' ? result : { id: result };
    const { id, expiresAt = Infinity, ...others } = grant as Record<string, unknown>;
    // A misspelt `expiresAt` must not admit the agent for ever.
    if (!isId(id) || Object.keys(others).length > 0) {
      const type = `${typeof result === 'object' ? 'an' : 'a'} ${typeof result}`;
      return this.#warn(`returned ${type} that is not a valid id`);
    }
    const { clock } = this.#node;
    const time = expiresAt instanceof Date ? expiresAt.getTime() : expiresAt;
    const validForMs = typeof time === 'number' ? time - (clock.wallTime?.() ?? clock.now()) : NaN;
    if (validForMs > 0) return { id, validForMs };
    return this.#warn('returned an expiresAt that is not a future time in milliseconds');
  }

  /** Any client can trigger these warnings, so each appears at most once a minute. */
  #warn(problem: string): 'refused' {
    if (this.#throttle.isDue('authorize', problem)) {
      this.#node.logger.warn({ problem }, MAY_HAVE_A_BUG);
    }
    return 'refused';
  }
}

/** Whether the value can be an agent's id. */
export function isId(id: unknown): id is string {
  const isText = typeof id === 'string' && id !== '' && !id.includes('/') && id.isWellFormed();
  return isText && utf8Length(id) <= MAX_ID_BYTES;
}

/** A failed `fetch` throws a TypeError. Node wraps the errors of a host with several addresses in one. */
function isOutage(error: unknown): boolean {
  const errors: readonly unknown[] = error instanceof AggregateError ? error.errors : [error];
  return errors.some((each) => each instanceof TypeError || 'syscall' in Object(each));
}

/** Other errors are ordinary refusals. */
const BUGS = [ReferenceError, TypeError, RangeError, SyntaxError];
const MAX_ID_BYTES = 255;
const MAY_HAVE_A_BUG = 'gateway: authorize may have a bug';
