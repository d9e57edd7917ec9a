import { BREAKAGES } from '../campaign/breakages.ts';
import type { Command } from '../../testkit/report/command.ts';
import { numberOf } from '../../testkit/report/command.ts';
import { campaignCommand } from './campaign.ts';

/** The campaign for `npm run test:property`. `--runs` means `--seeds`, and `--break` takes the first matching rule. */
export const propertyCommand: Command = {
  ...campaignCommand,
  name: 'property',
  summary: 'alias of campaign, used by `npm run test:property`',
  help: `  --runs N        the same as --seeds\n${campaignCommand.help}`,
  options: { ...campaignCommand.options, runs: { type: 'string' } },
  async run({ runs, break: word, ...values }) {
    const seeds = numberOf({ runs }, 'runs', 0, { min: 1, max: 1_000_000 });
    const rule = BREAKAGES.find(({ name }) => word !== '' && name.includes(String(word)));
    return campaignCommand.run({
      ...values,
      ...(runs === undefined ? {} : { seeds: `${seeds}` }),
      ...(word === undefined ? {} : { break: rule?.name ?? word }),
    });
  },
};
