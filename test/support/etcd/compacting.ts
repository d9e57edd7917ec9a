import { etcd } from '../../../src/coordination/etcd/index.ts';

/*
 * Compacts an etcd until killed. Runs as a child process, because each process has one compactor.
 */

const [url = '', everyMs = ''] = process.argv.slice(2);
await etcd(url).compact({ everyMs: Number(everyMs) });
