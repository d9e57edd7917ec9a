// A member in a process of its own, which takes orders. Its arguments are its name and its address.
import { json, NetworkDB } from '../../../src/index.ts';

export type Order =
  | { readonly do: 'meet'; readonly seed: string }
  | { readonly do: 'join' | 'leave'; readonly network: string }
  | {
      readonly do: 'write';
      readonly network: string;
      readonly table: string;
      readonly entries: number;
      readonly bytes: number;
    };

const [nodeName = '', bindAddress = ''] = process.argv.slice(2);
const encryption = { keys: [process.env['CLUSTER_KEYS']!] };
const db = await NetworkDB.create({ nodeName, bindAddress, machine: nodeName, encryption });
db.on('warning', () => undefined);

async function obey(order: Order): Promise<unknown> {
  if (order.do === 'meet') return db.join([order.seed]);
  if (order.do === 'join') return db.joinNetwork(order.network, { waitForSync: false });
  const network = db.network(order.network)!;
  await network.ready();
  if (order.do === 'leave') network.leave();
  if (order.do !== 'write') return undefined;
  const table = network.table(order.table, json(), { lifetime: 'network' });
  for (let at = 0; at < order.entries; at += 1) table.set(`key-${at}`, 'x'.repeat(order.bytes));
  return network.flush();
}

process.on('message', (order: Order) => void obey(order).then(() => process.send!('done')));
process.on('disconnect', () => process.exit());
process.send!('started');
