import { toHex } from '../../../codec/index.ts';
import type { Value } from '../change.ts';
import { Actor, surveyToAct } from '../actors.ts';
import { changeEntry } from '../change-entry.ts';
import type { Command, CommandContext } from '../command.ts';
import { EXIT, Failure } from '../failure.ts';
import { contentOf, isJson, NOT_JSON } from '../json-tables.ts';
import { integerOf } from '../options.ts';
import { tellNotes } from '../output.ts';

/** `networkdb set`: writes one lasting entry. */
export const set: Command = {
  summary: 'writes an entry of a lasting table',
  words: 'NETWORK TABLE KEY VALUE',
  wordCount: [4, 4],
  details: `The value is stored as typed, so a table of JSON takes true, 42 or '"text"'.
A VALUE of - is read from standard input. Put -- before a negative number.`,
  flags: {
    hex: 'the value is bytes, in hexadecimal',
    text: 'accept a value that is not JSON, in a table of JSON',
    'ttl-ms': 'milliseconds until the entry expires; needed in a table whose entries expire',
  },
  run: async (context) => {
    const { options, terminal } = context;
    const [network = '', table = '', key = ''] = options.words;
    const ttl = options.flags['ttl-ms'];
    const ttlMs = ttl === undefined ? null : integerOf('ttl-ms', ttl, 1, MAX_TTL_MS);
    const value = await valueOf(context);
    const cluster = await context.session();
    const actor = new Actor(cluster, await surveyToAct(context.clusterView, [network]), network);
    const content = await contentOf(actor, table);
    if (content === 'json' && !options.flags.text && !options.flags.hex && !isJson(value)) {
      throw new Failure(EXIT.usage, `${NOT_JSON}: write text as '"text"', or add --text`);
    }
    const expiry = ttlMs === null ? {} : { ttlMs };
    const change = { table, key, value, ...expiry };
    if (content === 'none') {
      tellNotes(terminal, [`the table ${JSON.stringify(table)} was empty`]);
      const misfit = await actor.findMisfit([change]);
      if (misfit !== null) throw new Failure(EXIT.problem, misfit.problem);
    }
    return changeEntry(context, actor, change);
  },
};

async function valueOf({ options, terminal }: CommandContext): Promise<Value> {
  const [, , , word = ''] = options.words;
  let text = word;
  if (word === '-') {
    if (options.keyFile === '-') {
      throw new Failure(EXIT.usage, 'only the key or the value can come from standard input');
    }
    const bytes = await terminal.readInput().catch((error: unknown) => {
      throw new Failure(EXIT.usage, `no value from standard input: ${(error as Error).message}`);
    });
    try {
      text = new TextDecoder('utf-8', { fatal: true }).decode(bytes);
    } catch {
      return { hex: toHex(bytes) };
    }
  }
  if (options.flags.hex !== true) return text;
  const hex = text.trim().replace(/^hex:/, '');
  if (hex.length % 2 === 0 && !/[^\da-f]/i.test(hex)) return { hex };
  throw new Failure(EXIT.usage, 'with --hex, the value must be pairs of hexadecimal digits');
}

/** A hundred years. */
const MAX_TTL_MS = 3_155_760_000_000;
