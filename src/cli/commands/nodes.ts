import { openEtcd, splitSeeds } from '../../discovery/index.ts';
import { nodeEnvironment } from '../../runtime/node/index.ts';
import type { Command } from '../command.ts';
import { SEEDS_VARIABLE } from '../connect.ts';
import { EXIT, Failure } from '../failure.ts';

/** `networkdb nodes`: lists the nodes registered in etcd, including those that are down. */
export const nodes: Command = {
  summary: 'lists the nodes registered in etcd, including those that are down',
  words: '[http://ETCD:2379]',
  wordCount: [0, 8],
  run: async ({ options, terminal }) => {
    const given = options.words.map((url) => url.replace(/^etcd:/i, ''));
    const urls = given.length > 0 ? given : urlsOf(nodeEnvironment(SEEDS_VARIABLE) ?? '');
    if (urls.length === 0) {
      const text = `give an etcd URL, as in networkdb nodes http://127.0.0.1:2379, or put etcd:http://… in ${SEEDS_VARIABLE}`;
      throw new Failure(EXIT.usage, text);
    }
    const { store } = await openEtcd(urls, (doubt) => {
      terminal.tell(`warning: ${doubt}`);
    });
    try {
      const list = await store.nodes();
      const text = options.isJson ? JSON.stringify({ nodes: list }, null, 2) : list.toString();
      await terminal.write(`${text}\n`);
      return [...list].every(({ status }) => status === 'up') ? EXIT.fine : EXIT.problem;
    } finally {
      store.close();
    }
  },
};

/** Returns the URLs of the `etcd:` entries in a seed list. */
function urlsOf(seeds: string): readonly string[] {
  return splitSeeds(seeds).flatMap(({ text }) => /^etcd:(.+)$/i.exec(text)?.[1] ?? []);
}
