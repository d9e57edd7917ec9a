#!/usr/bin/env node
import { endProcess, nodeTerminal } from '../../runtime/node/index.ts';
import { run } from './run.ts';

endProcess(await run(nodeTerminal()));
