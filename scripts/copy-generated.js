// The compiler leaves JavaScript with its own types alone: the generated protobuf code, the page, and the session store's
// optional import. Copy them beside the compiled code.
import { cpSync } from 'node:fs';
import { join } from 'node:path';

const PATHS = [
  'codec/generated',
  'tools/page/bundle.js',
  'drivers/express-session/base-store.cjs',
  'drivers/express-session/base-store.d.cts',
];

for (const path of PATHS) cpSync(join('src', path), join('dist', path), { recursive: true });
