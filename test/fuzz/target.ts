/** Limit on the memory that a decoder retains: `perByte * input + base` bytes. */
export interface OutputBound {
  readonly perByte: number;
  readonly base: number;
}

/**
 * One decoder under test.
 *
 * To add one, give `targets.ts` a name, some valid encodings, and a function that calls the decoder as
 * production code does.
 */
export interface FuzzTarget {
  /** Describes the input, and names the target on the command line. */
  readonly name: string;
  /** Valid encodings to mutate. Include at least one of each kind that the decoder distinguishes. */
  readonly seeds: readonly Uint8Array[];
  /**
   * Reads one input.
   *
   * @returns everything the decoder retains, so that its size can be measured
   * @throws GossipError to refuse the input; anything else is a failure
   */
  run(bytes: Uint8Array): unknown;
  /** @defaultValue {@link DEFAULT_BOUND} */
  readonly bound?: OutputBound;
  /**
   * The longest input in bytes.
   *
   * @defaultValue 4096
   */
  readonly maxInputBytes?: number;
  /** Sets up state shared by a run's inputs. The results then depend on input order. */
  readonly prepare?: () => Promise<void>;
  /** Runs after every 16th input, outside of what is measured. */
  readonly rest?: () => void;
  /** Cleans up after `prepare`. */
  readonly finish?: () => Promise<void>;
}

/** Fits decoders that copy what they read, into records of a few fields. */
export const DEFAULT_BOUND: OutputBound = { perByte: 40, base: 1024 };

/** Default for {@link FuzzTarget.maxInputBytes}. */
export const DEFAULT_MAX_INPUT_BYTES = 4096;
