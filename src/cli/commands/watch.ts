import { printable } from '../../runtime/index.ts';
import type { Command } from '../command.ts';
import { EXIT, Failure } from '../failure.ts';
import type { Holder } from '../holders.ts';
import { findOnNetwork, holdersOf, valueShown } from '../holders.ts';

/** `networkdb watch`: prints the current entries, then every change until interrupted. */
export const watch: Command = {
  summary: 'prints the current entries, then every change',
  words: '[NETWORK [TABLE]]',
  wordCount: [0, 2],
  run: async ({ session: connect, options, terminal }) => {
    const session = await connect();
    const [network, table] = options.words;
    const holder =
      network === undefined
        ? (holdersOf(session)[0] as Holder)
        : await findOnNetwork(session, network);
    const query = { ask: 'watch', network, table };
    for await (const line of session.client.ask(holder.address, query, null)) {
      const { change, network: at, table: within, key, owner, value } = line;
      if (options.isJson) {
        await terminal.write(`${JSON.stringify(line)}\n`);
        continue;
      }
      const place = [at, within, key].map((name) => printable(textOf(name))).join(' ');
      const mark = MARKS[textOf(change)] ?? '?';
      const shown = value === null ? '' : printable(valueShown(value));
      const text = `${mark} ${place}  ${printable(textOf(owner))}  ${shown}`;
      const width = terminal.columns ?? Infinity;
      await terminal.write(
        `${text.length > width ? `${text.slice(0, width - 1)}…` : text.trimEnd()}\n`,
      );
    }
    throw new Failure(EXIT.noAnswer, `${holder.name} has ended the watch`);
  },
};

function textOf(value: unknown): string {
  return typeof value === 'string' ? value : '';
}

const MARKS: Readonly<Record<string, string>> = {
  create: '+',
  update: '~',
  delete: '-',
  resync: '=',
};
