import { openSync } from 'node:fs';

import { Memberlist } from '../../../src/cluster/index.ts';

/*
 * A child process that exhausts its file descriptors, joins itself, and prints the warnings and error.
 */

const member = await Memberlist.create({ bindAddress: '127.0.0.1', bindPort: 0 });
const told: string[] = [];
member.on('warning', ({ code, message }) => told.push(`${code} ${message}`));
try {
  for (;;) openSync('/dev/null', 'r');
} catch {
  // No descriptors are left.
}
const why = await member.join([member.localMember]).catch((error: unknown) => String(error));
process.stdout.write(JSON.stringify({ told, why }), () => process.exit(0));
