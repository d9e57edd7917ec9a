#!/usr/bin/env node
import { useCompileCache } from '../../runtime/node/index.ts';

// The cache serves only the modules that load after this call, so the rest of the command is imported late.
useCompileCache();
const { main } = await import('./main.ts');
await main();
