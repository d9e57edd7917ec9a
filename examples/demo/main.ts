import { parseArgs } from 'node:util';

import type { Paint } from './screen/colour.ts';
import { paintFor } from './screen/colour.ts';
import { Orchestra } from './processes/orchestra.ts';
import { tell } from './story.ts';
import { summarize } from './screen/summary.ts';
import type { View } from './screen/view.ts';
import { LiveView, plainView, silentView } from './screen/view.ts';

/**
 * The demo: a gateway calls HTTP backends by name through a key rotation, a freeze, a crash, a deploy and a broken canary,
 * and confirmed writes outlast the kill of all members, in about half a minute. Every claim is an expectation with a deadline, and the first failure exits with code 1. Child
 * processes are always cleaned up.
 */

const HELP = `Usage: npm run demo [-- --json]

Starts an encrypted cluster on loopback, in which a gateway balances requests
between four HTTP backends. The key rotates, one backend freezes and one is
killed. Then a canary is deployed and breaks: networkdb doctor names it, and
networkdb set rolls it back. Each step shows who answered, and how many requests
failed. They are GETs, which the gateway may retry on another backend. Last, all
members are killed right after confirmed writes, and find them in their files.

  --json   print only the results, as one line of JSON
  --help   show this help

Exit code: 0 if all checks pass, 1 if one fails, 2 for invalid options.
`;

const SIGNAL_EXIT_CODES = { SIGINT: 130, SIGTERM: 143, SIGHUP: 129 } as const;

async function run(o: { readonly json: boolean; readonly deadlineMs: number | undefined }) {
  const orchestra = new Orchestra();
  const paint = paintFor(process.stdout, process.env);
  const view = viewFor(o.json, orchestra, paint);
  process.on('exit', () => {
    orchestra.killAll();
  });
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
    process.on(signal, () => {
      orchestra.killAll();
      view.end();
      process.exit(SIGNAL_EXIT_CODES[signal]);
    });
  }
  const figures = await tell(orchestra, view, o.deadlineMs);
  orchestra.killAll();
  view.end();
  const { failed } = figures;
  if (o.json) process.stdout.write(`${JSON.stringify(figures)}\n`);
  else if (failed === undefined) {
    process.stdout.write(`${summarize(figures).map(paint).join('\n')}\n`);
  }
  if (failed === undefined) return;
  process.exitCode = 1;
  process.stderr.write(`expectation failed: ${failed.expectation}: ${failed.seen}\n`);
}

function viewFor(json: boolean, orchestra: Orchestra, paint: Paint): View {
  if (json) return silentView();
  return process.stdout.isTTY
    ? new LiveView(orchestra, process.stdout, paint)
    : plainView(process.stdout, paint);
}

/** Parses the options. If they are invalid, prints the error and returns undefined. */
function readOptions() {
  try {
    const { values } = parseArgs({
      options: {
        json: { type: 'boolean', default: false },
        help: { type: 'boolean', default: false },
        // Lets tests force a failure. Not listed in the help.
        'deadline-ms': { type: 'string' },
      },
    });
    const given = values['deadline-ms'];
    const deadlineMs = given === undefined ? undefined : Number(given);
    if (deadlineMs !== undefined && !(deadlineMs > 0))
      throw new Error('--deadline-ms must be a positive number');
    return { json: values.json, help: values.help, deadlineMs };
  } catch (error) {
    process.stderr.write(`${error instanceof Error ? error.message : String(error)}\n\n${HELP}`);
    return undefined;
  }
}

const options = readOptions();
if (options === undefined) process.exitCode = 2;
else if (options.help) process.stdout.write(HELP);
else await run(options);
