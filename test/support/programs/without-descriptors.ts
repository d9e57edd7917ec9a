import { closeSync, openSync } from 'node:fs';

import { Memberlist } from '../../../src/cluster/index.ts';
import type { GossipError } from '../../../src/runtime/index.ts';

/*
 * A child process that exhausts its file descriptors, joins itself, mends the leak, and joins again. It prints the
 * warnings and the outcomes.
 */

const member = await Memberlist.create({ bindAddress: '127.0.0.1', bindPort: 0 });
const told: string[] = [];
member.on('warning', ({ code, message }) => told.push(`${code} ${message}`));
const leaked: number[] = [];
try {
  for (;;) leaked.push(openSync('/dev/null', 'r'));
} catch {
  // No descriptors are left.
}
const why = await member
  .join([member.localMember])
  .catch((error: unknown) => JSON.stringify((error as GossipError).fields['attempts']));
for (const descriptor of leaked) closeSync(descriptor);
const reached = await member.join([member.localMember]);
process.stdout.write(JSON.stringify({ told, why, reached }), () => process.exit(0));
