import { etcd } from '../../../src/coordination/etcd/index.ts';
import type { GossipError } from '../../../src/index.ts';

/*
 * Runs as an otherwise idle process. It must stay alive until the reply arrives and then exit, although
 * the store is never closed.
 */

const [url = ''] = process.argv.slice(2);
try {
  console.log(`nodes ${(await etcd(url).nodes()).length}`);
} catch (error) {
  console.log((error as GossipError).code);
}
