import { extname } from 'node:path';
import { parseArgs } from 'node:util';

import { FORMATS } from './formats.mjs';

export const USAGE = `Usage: node main.mjs --network NAME --service NAME --format NAME --file PATH [-- COMMAND...]

Keeps the addresses of services in a file, and runs COMMAND after each change.

  --network NAME   the network on which the instances register
  --service NAME   a service to list; repeat it for more
  --format NAME    ${Object.keys(FORMATS).join(', ')}
  --file PATH      the file to write
  --metrics PORT   serve /metrics for Prometheus on this port
  --no-fail-open   leave out failing instances even if most of them fail`;

/**
 * @param {string[]} args
 * @returns the settings, or null for `--help`
 * @throws {Error} if an argument is missing or wrong
 */
export function readArguments(args) {
  const end = args.includes('--') ? args.indexOf('--') : args.length;
  const { values } = parseArgs({
    args: args.slice(0, end),
    options: {
      network: { type: 'string' },
      service: { type: 'string', multiple: true },
      format: { type: 'string' },
      file: { type: 'string' },
      metrics: { type: 'string' },
      'no-fail-open': { type: 'boolean' },
      help: { type: 'boolean', short: 'h' },
    },
  });
  const { network, service, format, file, metrics, help } = values;
  if (help) return null;
  if (!network || !service || !format || !file)
    throw new Error('--network, --service, --format and --file are required');
  const chosen = Object.hasOwn(FORMATS, format) ? FORMATS[format] : undefined;
  if (chosen === undefined)
    throw new Error(`--format must be one of ${Object.keys(FORMATS).join(', ')}`);
  const { extensions } = chosen;
  if (extensions?.includes(extname(file)) === false)
    throw new Error(`--file must end in ${extensions.join(' or ')} for ${format}`);
  if (!service.every((name) => /^[\w.-]{1,200}$/.test(name)))
    throw new Error('each --service takes one name of up to 200 letters, digits, "_", "." and "-"');
  if (metrics !== undefined && !(/^[1-9]\d*$/.test(metrics) && Number(metrics) <= 65_535))
    throw new Error('--metrics must be a port from 1 to 65535');
  return {
    network,
    services: [...new Set(service)],
    format: chosen,
    file,
    metricsPort: metrics === undefined ? null : Number(metrics),
    failOpen: !values['no-fail-open'],
    reload: args.slice(end + 1),
  };
}
