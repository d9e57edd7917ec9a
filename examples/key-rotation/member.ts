import { joinCluster } from 'networkdb';
import type { RotateKeyOptions } from 'networkdb';

/*
 * A member of the cluster: `member.ts NAME KEY_FILE [SEED]`, with the configured key in CLUSTER_KEYS. It rotates the key
 * when its parent process asks, and reports its state.
 */

/** A member's report to its parent. */
export interface Told {
  readonly port: number;
  readonly members: number;
  /** Fingerprints of its keys, primary first. */
  readonly keys: readonly string[];
  /** How its last rotation ended. */
  readonly result: string;
}

process.on('disconnect', () => process.exit());

const [name = 'member', keyFile, ...seeds] = process.argv.slice(2);
const { db } = await joinCluster('prod', {
  nodeName: name,
  bindAddress: '127.0.0.1',
  bindPort: 0,
  profile: 'local',
  seeds,
  encryption: { keys: process.env['CLUSTER_KEYS'], keyFile },
});
let result = '';

setInterval(() => {
  const keys = db.keyring.list().map(({ fingerprint }) => fingerprint);
  const told: Told = { port: db.localMember.port, members: db.members().length, keys, result };
  process.send?.(told);
}, 50);

process.on('message', (options: RotateKeyOptions) => {
  db.rotateKey(options).then(
    ({ fingerprint, missing }) => (result = `${fingerprint}, missing: ${missing.length}`),
    (error: unknown) => (result = String(error)),
  );
});
