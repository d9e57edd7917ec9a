import type { KeptBytes } from '../../codec/index.ts';
import type { Clock, GossipError } from '../../runtime/index.ts';
import { ignoringRejections } from '../../runtime/index.ts';
import type { TableCodec } from '../replica/values/codecs.ts';
import { keptDecoder, runsHostCode, utf8 } from '../replica/values/codecs.ts';

/*
 * One member's verdict on a value. A program may read different keys of a table through different handles, and does not
 * say which. So the value that a key has now tells which codecs it is meant for:
 *
 * - Every codec that reads the present value must read the new one.
 * - If none reads the present value, or there is none, one of the strictest codecs must read the new one. Schemas and
 *   custom codecs are stricter than `json()`, and that is stricter than `utf8()`, which reads any typo.
 *
 * `tools/cli/judges.ts` combines the verdicts of all members.
 */

/** Work that pauses between runs of codecs, so that its caller can let the event loop turn. */
export type Steps<Result> = Generator<void, Result>;

/** The fields mean the same as those of `JudgeLine`. */
export interface CodecVerdict {
  readonly problem?: string;
  readonly replacesReadable?: boolean;
  readonly isUnchecked?: boolean;
}

type Codecs = readonly TableCodec<unknown>[];

/** The problem of a value that `JSON.parse()` refuses. The command line recognises tables of JSON by it. */
export const NOT_VALID_JSON = 'the value is not valid JSON';

/** Runs codecs for an operator, within a budget of time. It counts and reports nothing. */
export class CodecRuns {
  spentMs = 0;
  readonly #clock: Clock;
  readonly #budgetMs: number;
  /** What has run since the last pause. */
  #step = { count: 0, ms: 0 };

  constructor(clock: Clock, budgetMs: number) {
    this.#clock = clock;
    this.#budgetMs = budgetMs;
  }

  /** Judges a value that would replace `present`. */
  *judge(codecs: Codecs, value: KeptBytes, present: KeptBytes | undefined): Steps<CodecVerdict> {
    const strictest = strictestOf(codecs);
    if (present !== undefined) {
      // The new value comes first, so that a good one takes each codec only one run.
      const readers: TableCodec<unknown>[] = [];
      for (const codec of codecs) {
        if (this.#isSpent) return OUT_OF_TIME;
        const problem = problemOf(yield* this.#errorOf(codec, value));
        if (problem === undefined) readers.push(codec);
        else if ((yield* this.#errorOf(codec, present)) === null)
          return { problem, replacesReadable: true };
      }
      if (readers.some((codec) => strictest.includes(codec))) return {};
      for (const codec of readers) if ((yield* this.#errorOf(codec, present)) === null) return {};
    }
    return yield* this.judgeStored(strictest, value);
  }

  get #isSpent(): boolean {
    return this.spentMs >= this.#budgetMs;
  }

  /** Judges a value for which any of the codecs may be meant, such as the one that a key has now. */
  *judgeStored(codecs: Codecs, value: KeptBytes): Steps<CodecVerdict> {
    // Only the text is kept, because the error of a schema holds all that it has found wrong.
    let problem: string | undefined;
    let withField: string | undefined;
    for (const codec of codecs) {
      if (this.#isSpent) return OUT_OF_TIME;
      const error = yield* this.#errorOf(codec, value);
      if (error === null) return {};
      problem ??= problemOf(error);
      // A schema that names a field has accepted the value's type, so the value is probably meant for it.
      if (error.fields['field'] !== undefined) withField ??= problemOf(error);
    }
    problem = withField ?? problem;
    return problem === undefined ? {} : { problem, replacesReadable: false };
  }

  *#errorOf(codec: TableCodec<unknown>, value: KeptBytes): Steps<GossipError | null> {
    if (this.#step.count >= STEP_RUNS || this.#step.ms >= STEP_MS) {
      yield;
      this.#step = { count: 0, ms: 0 };
    }
    const startedAt = this.#clock.now();
    try {
      // The program has not asked for this read, so it must not die of it.
      if (runsHostCode(codec)) ignoringRejections(() => keptDecoder(codec)(value));
      else keptDecoder(codec)(value);
      return null;
    } catch (error) {
      return error as GossipError;
    } finally {
      const tookMs = this.#clock.now() - startedAt;
      this.spentMs += tookMs;
      this.#step.count += 1;
      this.#step.ms += tookMs;
    }
  }
}

function strictestOf(codecs: Codecs): Codecs {
  const rankOf = (codec: TableCodec<unknown>): number =>
    runsHostCode(codec) ? 2 : codec === utf8() ? 0 : 1;
  const highest = Math.max(...codecs.map(rankOf));
  return codecs.filter((codec) => rankOf(codec) === highest);
}

/** Says why a codec has refused a value. The message of the cause is not used, because it may quote the value. */
function problemOf(error: GossipError | null): string | undefined {
  const isJson = error?.cause instanceof SyntaxError && error.cause.message.includes('JSON');
  return isJson ? NOT_VALID_JSON : error?.message;
}

const STEP_RUNS = 10;
const STEP_MS = 2;
const OUT_OF_TIME: CodecVerdict = {
  problem: 'the codecs have used up their time for one command',
  isUnchecked: true,
};
