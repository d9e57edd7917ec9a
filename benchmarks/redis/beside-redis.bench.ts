import type { AnyBench } from '../framework/bench.ts';
import { benchOf } from '../framework/bench.ts';
import { playChat } from './chat.ts';
import { playChannels } from './play.ts';

/** A channel between processes, with keys, beside publish and subscribe of Redis. */
export const besideRedis: AnyBench = benchOf({
  name: 'beside-redis',
  subject: {},
  play: async (_, { size }) => playChannels('ours', size, ''),
});

/** Servers of socket.io, one of which is killed or frozen, beside the Redis adapter. */
export const besideRedisAdapter: AnyBench = benchOf({
  name: 'beside-redis-adapter',
  subject: {},
  play: async (_, { size }) => playChat(size, null),
});
