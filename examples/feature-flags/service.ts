import { parseArgs } from 'node:util';

import { json, NetworkDB } from 'networkdb';

/**
 * A service that watches its cluster's feature flags. With `--set NAME` it acts as an admin command: it turns a flag on
 * and exits, and the flag stays set.
 */

const { values } = parseArgs({
  options: {
    name: { type: 'string', default: `service-${process.pid}` },
    file: { type: 'string' },
    join: { type: 'string', multiple: true, default: [] },
    set: { type: 'string' },
  },
});

const db = await NetworkDB.create({
  nodeName: values.name,
  bindAddress: '127.0.0.1', // real services leave this and the port out
  bindPort: 0,
  profile: 'local',
  encryption: { keys: process.env['CLUSTER_KEYS']?.split(',') ?? [] },
  tables: { file: values.file ?? null },
});
db.on('warning', ({ message }) => {
  console.error(message);
});
await db.join(values.join);
const network = await db.joinNetwork('prod');
const flags = network.table('flags', json<boolean>(), { lifetime: 'network' });
console.log(`ready ${db.localMember.port}`);

if (values.set !== undefined) {
  flags.set(values.set, true);
  await network.flush();
  await db.leave();
  await db.close();
} else {
  for await (const change of flags.watch()) {
    if (change.kind !== 'resync') console.log(`${change.key} is ${flags.get(change.key) ?? 'off'}`);
  }
}
