import { fileURLToPath } from 'node:url';

import { Child } from '../../testkit/child.ts';
import type { Call, Commands, Reply } from './serve.ts';

const CALL_LIMIT_MS = 90_000;
/** V8 would otherwise collect the garbage of a process's start some seconds later, in the middle of a measurement. */
const FLAGS = ['--no-memory-reducer'];

/** A Node process whose module calls `serve()`. It gets our Node flags, such as `--cpu-prof`. */
export class Remote<T extends Commands<T>, News = never> {
  readonly child: Child<Call, Reply<News>>;
  #id = 0;

  /** @param launcher - a command that runs the rest of its arguments in its place */
  constructor(module: URL, launcher: readonly string[] = []) {
    const node = [process.execPath, ...FLAGS, ...process.execArgv, fileURLToPath(module)];
    this.child = new Child([...launcher, ...node], { messages: 'ipc' });
  }

  /** @throws Error with the process's output, if it ends or does not answer */
  async call<Name extends keyof T & string>(
    name: Name,
    ...args: Parameters<T[Name]>
  ): Promise<Awaited<ReturnType<T[Name]>>> {
    const id = (this.#id += 1);
    const fits = (reply: Reply<News>): boolean => 'id' in reply && reply.id === id;
    const reply = await this.child.ask({ id, name, args }, fits, CALL_LIMIT_MS);
    return (reply as { result: Awaited<ReturnType<T[Name]>> }).result;
  }

  onNews(hear: (news: News) => void): void {
    this.child.onMessage((reply) => {
      if ('news' in reply) hear(reply.news);
    });
  }
}
