import type { Command } from '../command.ts';
import { SEEDS_VARIABLE } from '../../../memberlist/index.ts';
import { EXIT, Failure } from '../failure.ts';
import { etcdUrls, withStore } from '../store.ts';
import { jsonText } from '../output.ts';

/** `networkdb nodes`: lists the nodes registered in etcd, including those that are down. */
export const nodes: Command = {
  summary: 'lists the nodes registered in etcd, including those that are down',
  words: '[http://ETCD:2379]',
  wordCount: [0, 8],
  flags: { stale: 'accept a list that may be out of date, from an etcd without a quorum' },
  run: async ({ options, terminal }) => {
    const urls = etcdUrls(options.words);
    if (urls.length === 0) {
      const text = `give an etcd URL, as in networkdb nodes http://127.0.0.1:2379, or put etcd:http://… in ${SEEDS_VARIABLE}`;
      throw new Failure(EXIT.usage, text);
    }
    const list = await withStore(urls, terminal, (store) =>
      store.nodes({ stale: options.flags.stale === true }),
    );
    const text = options.isJson ? jsonText({ nodes: list }, 2) : list.toString();
    await terminal.write(`${text}\n`);
    return [...list].every(({ status }) => status === 'up') ? EXIT.fine : EXIT.problem;
  },
};
