// The compiler leaves JavaScript with its own types alone: the generated protobuf code, and the session store's
// optional import. Copy them beside the compiled code.
import { cpSync, existsSync } from 'node:fs';
import { join } from 'node:path';

const PATHS = [
  'codec/generated',
  'drivers/express-session/base-store.cjs',
  'drivers/express-session/base-store.d.cts',
];

for (const path of PATHS) {
  const source = join('src', path);
  // Earlier releases are built with this script too, and lack some.
  if (existsSync(source))
    cpSync(source, join(process.argv[2] ?? 'dist', path), { recursive: true });
}
