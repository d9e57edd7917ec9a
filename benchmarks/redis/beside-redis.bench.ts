import type { AnyBench } from '../framework/bench.ts';
import { benchOf } from '../framework/bench.ts';
import { playChat } from './chat.ts';
import { playChannels } from './play.ts';

/** An encrypted channel between processes, compared with Redis pub/sub. */
export const besideRedis: AnyBench = benchOf({
  name: 'beside-redis',
  subject: {},
  play: async (_, { size }) => playChannels('ours', size, ''),
});

/** Our socket.io adapter when a server is killed or frozen, compared with the Redis adapter. */
export const besideRedisAdapter: AnyBench = benchOf({
  name: 'beside-redis-adapter',
  subject: {},
  play: async (_, { size }) => playChat(size, null),
});
