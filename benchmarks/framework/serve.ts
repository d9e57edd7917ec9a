/* The child's half of `remote.ts`. It imports nothing, so it does not lengthen a start that is measured. */

export type Commands<T> = Record<keyof T, (...args: never[]) => unknown>;

export interface Call {
  readonly id: number;
  readonly name: string;
  readonly args: readonly unknown[];
}

/** The result of a call, or news that nobody has asked for. */
export type Reply<News> =
  | { readonly id: number; readonly result: unknown }
  | { readonly news: News };

/** Runs the parent's calls. A command that throws ends this process, and so does the parent's end. */
export function serve<T extends Commands<T>>(commands: T): void {
  const run = async ({ id, name, args }: Call): Promise<void> => {
    const result = await commands[name as keyof T](...(args as never[]));
    process.send?.({ id, result });
  };
  process.on('message', (call: Call) => void run(call));
  process.on('disconnect', () => process.exit());
}

export function tell(news: unknown): void {
  process.send?.({ news });
}
