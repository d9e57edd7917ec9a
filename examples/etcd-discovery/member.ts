import { joinCluster } from 'networkdb';

/**
 * A service with no discovery code: NETWORKDB_SEEDS points to etcd, and `joinCluster()` does the rest. It prints the member
 * count whenever that changes.
 */

const [nodeName = ''] = process.argv.slice(2);
console.log('joins');
const { db } = await joinCluster('prod', {
  nodeName,
  bindAddress: '127.0.0.1', // real services leave this and the port out
  bindPort: 0,
  profile: 'local',
});

const tell = (): void => console.log(`members ${db.members().length}`);
for (const event of ['join', 'leave', 'fail'] as const) db.on(event, tell);
tell();

process.on('SIGTERM', () => void db.stop().catch(console.error));
