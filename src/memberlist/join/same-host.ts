import type { Address } from '../../runtime/index.ts';
import { ConfigError, formatAddress } from '../../runtime/index.ts';
import { workersHost } from '../config/choose-address.ts';
import { portsOf } from '../config/port-range.ts';
import type { Uses } from '../member-context.ts';
import { withoutMembers } from '../members/endpoint-index.ts';
import type { PingContext } from '../packets/pinger.ts';
import type { PushPull } from '../push-pull/push-pull.ts';
import type { JoinContext } from './join.ts';
import { Joiner } from './join.ts';

/*
 * Workers on one host, with the option `bindPorts`. Each binds its port before it looks at the others, so of
 * any two that start together, at least one finds the other.
 */

type Context = JoinContext & PingContext & { readonly pushPull: PushPull };

/** The ports of the range on this host at which no member is known. Empty without a range. */
export function emptyLocalPorts({
  config,
  local,
  table,
}: Uses<'config' | 'local' | 'table'>): Address[] {
  if (config.bindPorts === null) return [];
  const { host } = local.address;
  const free = withoutMembers(
    table,
    portsOf(config.bindPorts).map((port) => ({ host, port })),
  );
  return free.map(({ port }) => ({ host: workersHost(config), port }));
}

/**
 * Joins the other workers on this host. Empty ports are no failure.
 *
 * @param done - gets an error if a worker has this node's name; nothing is joined then
 */
export function joinSameHost(context: Context, done: (error: ConfigError | null) => void): void {
  const { config, local, pinger, pushPull, seeds } = context;
  const ports = emptyLocalPorts(context);
  const taken: Address[] = [];
  let namesake: Address | null = null;
  let open = ports.length;
  const join = (): void => {
    if (namesake !== null) {
      const rule = `different in each worker, but the one at ${formatAddress(namesake)} has the same: leave it out, or add the process id`;
      return done(new ConfigError([{ path: 'nodeName', value: local.name, rule }]));
    }
    new Joiner(context, taken, {
      exchange: (to, answered) => pushPull.exchange(to, true, answered),
      done: () => done(null),
    }).run();
  };
  if (open === 0) return done(null);
  for (const address of ports) {
    // Only a node with this name answers.
    pinger.streamPing(
      { name: local.name, address },
      2 * config.probe.timeoutMs,
      (outcome, error) => {
        const isEmpty = outcome === 'refused' || error?.fields['isConnected'] === false;
        if (outcome === 'answered') namesake = address;
        else if (isEmpty) seeds.contacted(address, error);
        else taken.push(address);
        open -= 1;
        if (open === 0) join();
      },
    );
  }
}
