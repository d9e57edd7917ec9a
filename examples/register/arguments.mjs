import { constants } from 'node:os';
import { parseArgs } from 'node:util';

export const USAGE = `Usage: node main.mjs --network NAME --service NAME --port PORT --check PATH -- COMMAND...

Runs COMMAND, and lists it as an instance of a service while its health check passes.

  --network NAME         the network on which to register
  --service NAME         the service's name
  --port PORT            the program's HTTP port, which it also gets as $PORT
  --check PATH           a GET of this path must answer with a status of 2xx
  --interval-ms MS       how often the check runs, and how long it may take (1000)
  --grace-ms MS          extra time to serve in a stop, for a slow proxy (0)
  --stop-signal NAME     tells the program to finish its requests and exit (SIGTERM)
  --stop-timeout-ms MS   how long it may take for that, before it is killed (30000)`;

const HOUR_MS = 3_600_000;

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
      service: { type: 'string' },
      port: { type: 'string' },
      check: { type: 'string' },
      'interval-ms': { type: 'string', default: '1000' },
      'grace-ms': { type: 'string', default: '0' },
      'stop-signal': { type: 'string', default: 'SIGTERM' },
      'stop-timeout-ms': { type: 'string', default: '30000' },
      help: { type: 'boolean', short: 'h' },
    },
  });
  const { network, service, port, check, help, 'stop-signal': signal } = values;
  const command = args.slice(end + 1);
  if (help) return null;
  if (!network || !service || !port || !check)
    throw new Error('--network, --service, --port and --check are required');
  if (!command[0]) throw new Error('a command must follow "--"');
  if (!check.startsWith('/')) throw new Error('--check must be a path, such as /health');
  if (!Object.hasOwn(constants.signals, signal))
    throw new Error('--stop-signal must be a name such as SIGQUIT');

  /** @type {(flag: keyof typeof values, min: number, max: number) => number} */
  const integer = (flag, min, max) => {
    const number = Number(values[flag]);
    if (Number.isInteger(number) && number >= min && number <= max) return number;
    throw new Error(`--${flag} must be a whole number from ${min} to ${max}`);
  };
  return {
    network,
    service,
    command,
    check,
    port: integer('port', 1, 65_535),
    intervalMs: integer('interval-ms', 100, HOUR_MS),
    graceMs: integer('grace-ms', 0, HOUR_MS),
    stop: { signal, timeoutMs: integer('stop-timeout-ms', 100, HOUR_MS) },
  };
}
