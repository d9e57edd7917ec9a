import type { Row } from '../rows.ts';

/** The rows for `--against redis`. */

const SIZE = 5;
const ABOUT = { bench: 'beside-redis', size: SIZE, runs: 5 } as const;
const CHAT = { bench: 'beside-redis-adapter', size: 3, runs: 3 } as const;

/** All rows, in run order. */
export const REDIS_ROWS: readonly Row[] = [
  {
    ...{ ...ABOUT, name: `message of 100 bytes to ${SIZE} processes, as fast as they go` },
    ...{ figure: 'message-ns', unit: 'ns', target: 0.5 },
  },
  {
    ...{ ...ABOUT, name: '1,000 a second: until the last process has it, median' },
    ...{ figure: 'p50-ms', unit: 'ms', target: 1 },
  },
  {
    ...{ ...ABOUT, name: '1,000 a second: until the last process has it, 99 %' },
    ...{ figure: 'p99-ms', unit: 'ms', target: 1.5 },
  },
  {
    ...{ ...CHAT, name: '1 of 3 socket.io servers is killed: fetchSockets that failed' },
    ...{ figure: 'killed-failed', unit: 'times', target: 0.5 },
  },
  {
    ...{ ...CHAT, name: '1 of 3 socket.io servers is killed: longest fetchSockets' },
    ...{ figure: 'killed-longest-ms', unit: 'ms', target: 1 },
  },
  {
    ...{ ...CHAT, name: '1 of 3 socket.io servers is frozen: fetchSockets that failed' },
    ...{ figure: 'frozen-failed', unit: 'times', target: 0.5 },
  },
  {
    ...{ ...CHAT, name: '1 of 3 socket.io servers is frozen: longest fetchSockets' },
    ...{ figure: 'frozen-longest-ms', unit: 'ms', target: null },
  },
];
