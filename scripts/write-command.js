// Gives the command its published path in a dist/ that is not bundled, as after `npm ci`. The bundle replaces this file.
import { mkdirSync, writeFileSync } from 'node:fs';

const SOURCE = "#!/usr/bin/env node\nimport '../tools/cli/networkdb.js';\n";

mkdirSync('dist/cli', { recursive: true });
writeFileSync('dist/cli/networkdb.js', SOURCE, { mode: 0o755 });
