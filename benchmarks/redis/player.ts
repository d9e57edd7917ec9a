import { resolve } from 'node:path';

import { installPackages } from '../framework/install.ts';
import { playChat } from './chat.ts';
import { playChannels } from './play.ts';
import { startRedis } from './server.ts';

/* Runs the Redis side: `player.js NAME SIZE BUDGET_MS`. */

const ADAPTER = '@socket.io/redis-adapter';
const [bench, size] = process.argv.slice(2);
const isChat = bench === 'beside-redis-adapter';
const folder = isChat ? await installPackages(ADAPTER, resolve('benchmarks/redis/package')) : '';
const { port, stop } = await startRedis();
try {
  const figures = isChat
    ? await playChat(Number(size), { port, folder })
    : await playChannels('redis', Number(size), `${port}`);
  process.stdout.write(`${JSON.stringify({ figures })}\n`);
} finally {
  stop();
}
process.exit();
