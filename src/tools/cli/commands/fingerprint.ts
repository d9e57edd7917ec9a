import { keyFingerprint } from '../../../codec/index.ts';
import type { Command } from '../command.ts';
import { EXIT, Failure } from '../failure.ts';
import { printResult } from '../output.ts';

/** `networkdb fingerprint`: names the keys that the command line was given. It contacts nobody. */
export const fingerprint: Command = {
  summary: 'prints the fingerprint of each key in --key-file',
  details:
    'It needs no cluster. With --key-file -, it reads the keys from standard input.\nnetworkdb keys then shows which of these keys admit a process.',
  run: async (context) => {
    const keys = (await context.secrets()).flatMap((secrets) => secrets.keys);
    const fingerprints = [...new Set(keys.map((key) => keyFingerprint(key)))];
    if (fingerprints.length === 0)
      throw new Failure(EXIT.usage, 'give the key with --key-file PATH, or - for standard input');
    await printResult(context, { fingerprints }, fingerprints);
    return EXIT.fine;
  },
};
