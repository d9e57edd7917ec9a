/** A command's arguments and standard streams. */
export interface Terminal {
  /** The arguments after the command name. */
  readonly args: readonly string[];
  /** The terminal's width, or null if the output is not a terminal. */
  readonly columns: number | null;
  /** The terminal's height, or null if the output is not a terminal. */
  readonly rows: number | null;
  readonly hasColour: boolean;
  /** Writes to standard output. @returns a promise that resolves when it can take more */
  write(text: string): Promise<void>;
  /** Writes a line to standard error. */
  tell(line: string): void;
  /** Reads all of a file or, by default, of standard input. @throws Error if that fails or is longer than `maxBytes`, by default 1 MiB */
  readInput(from?: { readonly path?: string; readonly maxBytes?: number }): Promise<Uint8Array>;
}
