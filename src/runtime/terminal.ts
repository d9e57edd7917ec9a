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
  /** If standard output is a file that every user can read, makes it private to its owner. */
  keepOutputPrivate?(): void;
  /** Writes a line to standard error. */
  tell(line: string): void;
  /** Reads all of standard input. @throws Error if that fails, or it is longer than 1 MiB */
  readInput(): Promise<Uint8Array>;
  /** Reads a file or, by default, standard input, of any length. */
  streamInput(path?: string): AsyncIterable<Uint8Array>;
  /** Asks a question on standard error, and resolves with whether the answer is yes. Only a terminal has this method. */
  confirm?(question: string): Promise<boolean>;
  /** Creates a temporary file. Without this method, commands keep everything in memory. */
  openScratch?(): ScratchFile;
}

/** A temporary file for what does not fit into memory. */
export interface ScratchFile {
  /** @returns a function that reads the text back @throws Error if the disk is full */
  keep(text: string): () => string;
  close(): void;
}
