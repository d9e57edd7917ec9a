import { Page, plain, refusedHost, refuseMethod, send, targetOf } from '../../page/index.ts';
import { servePrivately } from '../../../runtime/node/http/index.ts';
import type { Command } from '../command.ts';
import { EXIT, Failure } from '../failure.ts';
import { integerOf } from '../options.ts';

/** `networkdb ui`: serves the page until interrupted. */
export const ui: Command = {
  summary: 'serves a live page of the cluster, to this machine',
  details:
    'It prints an address with a random token. Whoever has the address can read all entries.\nThe page changes nothing.',
  flags: { port: 'port on 127.0.0.1 (default: any free one)' },
  outlastsRefusal: true,
  run: async ({ session, options, terminal }) => {
    const port = integerOf('port', options.flags.port ?? '0', 0, 65_535);
    const { surveyor, secrets } = await session();
    const page = new Page(surveyor, { label: secrets.label, showsValues: true });
    const { url, closed } = await servePrivately(port, (request, response) => {
      const { name, query } = targetOf(request.url ?? '');
      const isLocal = refusedHost(request, new Set()) === null;
      const refusal = isLocal
        ? refuseMethod(request.method)
        : plain(403, 'only for this machine\n');
      send(response, refusal ?? page.file(name, query));
    }).catch((error: unknown) => {
      throw new Failure(EXIT.usage, `cannot serve the page: ${(error as Error).message}`);
    });
    await terminal.write(`${options.isJson ? JSON.stringify({ url }) : url}\n`);
    if (!options.isJson) terminal.tell('open this address in a browser; Ctrl-C stops the server');
    await closed;
    return EXIT.fine;
  },
};
