import type { Row, Unit } from '../rows.ts';
import type { System } from './worker.ts';

/* The rows for `--against redis`, `nats` and `floor`. */

type Peer = Exclude<System, 'ours'>;

interface Aim {
  readonly target?: number;
  readonly limit?: number;
  /** The one server that has something to compare with. */
  readonly only?: Peer;
}

type Line = readonly [name: string, figure: `${string}.${string}`, unit: Unit, aim?: Aim];

const CHEAPER = { target: 0.9 };

/** We save processor time by collecting writes, so their lag stands beside it. */
const write = (name: string, part: string, aim: Aim): Line[] => [
  [name, `${part}.cpu`, 'us cpu', aim],
  [`${name}: median lag`, `${part}.p50`, 'ms'],
  [`${name}: p99 lag`, `${part}.p99`, 'ms'],
];

const service = (name: string, part: string, aim: Aim = {}): Line[] => [
  [`HTTP, ${name}: a request`, `${part}.cpu`, 'us cpu', { ...aim, only: 'redis' }],
  [`HTTP, ${name}: p50`, `${part}.p50`, 'ms', { only: 'redis' }],
  [`HTTP, ${name}: p99`, `${part}.p99`, 'ms', { only: 'redis' }],
];

const LINES: readonly (readonly [bench: string, size: number, lines: readonly Line[]])[] = [
  [
    'load-service',
    3,
    [
      ...service('1 % writes', 'writes-1', { target: 0.8 }),
      ...service('10 % writes', 'writes-10'),
      ...service('50 % writes', 'writes-50'),
      ...service('1 % writes at full speed', 'flood'),
      ...service('50 % writes at full speed', 'flood-50'),
    ],
  ],
  [
    'load-tables',
    5,
    [
      ['an idle second', 'idle.cpu', 'us cpu'],
      ...write('write of 100 B at 10/s', 'small-10', { target: 1.2 }),
      ['write of 100 B at 10/s: copies per receiver', 'small-10.copies', 'times'],
      ...write('write of 100 B at 100/s', 'small-100', { target: 0.7 }),
      ['write of 100 B at 100/s: copies per receiver', 'small-100.copies', 'times', { limit: 1.2 }],
      ...write('write of 100 B at 2000/s', 'small-2000', CHEAPER),
      [
        'write of 100 B at 2000/s: copies per receiver',
        'small-2000.copies',
        'times',
        { limit: 1.2 },
      ],
      ...write('write of 1.2 KB at 200/s', 'medium-200', CHEAPER),
      ...write('write of 20 KB at 40/s', 'large-40', { target: 1.1 }),
      ['write of 20 KB at 300/s', 'large-300.cpu', 'us cpu'],
      ['write of 20 KB at 300/s: median lag', 'large-300.p50', 'ms', { limit: 4 }],
      ['write of 20 KB at 300/s: p99 lag', 'large-300.p99', 'ms', { limit: 100 }],
      ['write of 100 B at full speed: processor time', 'flood.cpu', 'us cpu'],
      ['write of 100 B at full speed: median lag', 'flood.p50', 'ms'],
      ['write of 100 B at full speed: p99 lag', 'flood.p99', 'ms'],
      ['write of 100 B at full speed', 'flood.ns', 'ns', { target: 1 }],
      ['write and its confirmation', 'confirmed.cpu', 'us cpu'],
      ['write and its confirmation: median', 'confirmed.p50', 'ms', { limit: 2.5 }],
      ['small write behind a 1 MB value: median', 'behind.p50', 'ms', { limit: 30 }],
    ],
  ],
  [
    'load-replicas',
    5,
    [
      ['write confirmed by four replicas', 'confirmed.cpu', 'us cpu', { only: 'redis' }],
      ['write confirmed by four replicas: median', 'confirmed.p50', 'ms', { only: 'redis' }],
    ],
  ],
  [
    'load-lasting',
    5,
    [
      ['occasional write in the first half minute', 'rare.firstCpu', 'us cpu', { target: 1.3 }],
      ['occasional write in the first half minute: median lag', 'rare.firstP50', 'ms'],
      ['occasional write after eight minutes', 'rare.laterCpu', 'us cpu', CHEAPER],
      ['occasional write after eight minutes: median lag', 'rare.laterP50', 'ms'],
    ],
  ],
  [
    'load-presence',
    5,
    [
      ['50000 users join: per user', 'users.joinCpu', 'us cpu', { target: 1.2 }],
      ['50000 users join: until all see them', 'users.joinMs', 'ms', { target: 1.5 }],
      ['50000 users leave: per user', 'users.leaveCpu', 'us cpu', { target: 1.5 }],
      ['50000 users leave: until all see it', 'users.leaveMs', 'ms', { target: 1.5 }],
    ],
  ],
  [
    'load-channels',
    5,
    [
      ['message of 100 B on one channel', 'one.cpu', 'us cpu', { target: 0.95 }],
      ['message of 100 B on 50 channels in turn', 'fifty.cpu', 'us cpu', { target: 1 }],
      ['message of 16 KB at 500/s', 'large.cpu', 'us cpu'],
      ['message at 1000/s: until the last has it: median', 'paced.p50', 'ms', { target: 1 }],
      ['message at 1000/s: until the last has it: p99', 'paced.p99', 'ms', { target: 1.5 }],
      ['message of 100 B at full speed', 'flood.ns', 'ns', { target: 0.5, only: 'redis' }],
      ['message of 100 B at full speed', 'flood.ns', 'ns', { target: 1, only: 'nats' }],
      ['request and reply', 'requests.cpu', 'us cpu', { target: 0.85, only: 'nats' }],
      ['request and reply: median', 'requests.p50', 'ms', { target: 0.7, only: 'nats' }],
    ],
  ],
  [
    'load-watchers',
    12,
    [
      ['one of 11 listens: 100 B', 'small.cpu', 'us cpu', CHEAPER],
      ['one of 11 listens: 16 KB', 'large.cpu', 'us cpu', CHEAPER],
    ],
  ],
  [
    'load-rooms',
    8,
    [
      ['socket.io room on this server of 8', 'here.cpu', 'us cpu', { ...CHEAPER, only: 'redis' }],
      ['socket.io room on one other of 8', 'other.cpu', 'us cpu', { ...CHEAPER, only: 'redis' }],
    ],
  ],
  [
    'load-faults',
    3,
    [
      [
        'socket.io server killed: failed fetchSockets',
        'killed.failed',
        'times',
        { target: 0.5, only: 'redis' },
      ],
      [
        'socket.io server killed: longest fetchSockets',
        'killed.longestMs',
        'ms',
        { target: 1, only: 'redis' },
      ],
      [
        'socket.io server frozen: failed fetchSockets',
        'frozen.failed',
        'times',
        { target: 0.5, only: 'redis' },
      ],
      [
        'socket.io server frozen: longest fetchSockets',
        'frozen.longestMs',
        'ms',
        { only: 'redis' },
      ],
    ],
  ],
];

/** The floor has no socket.io, and does not know who listens. */
const OF_FLOOR = ['load-tables', 'load-lasting', 'load-presence', 'load-channels'];

/** The rows for one peer, in run order. The floor has those of NATS and of Redis's replicas, without targets. */
export function brokerRows(peer: Peer): readonly Row[] {
  if (peer === 'redis-no-touch')
    return brokerRows('redis').filter(({ bench }) => bench === 'load-service');
  if (peer === 'floor') {
    const rows = brokerRows('nats').filter(({ bench }) => OF_FLOOR.includes(bench));
    const replicated = brokerRows('redis').filter(({ bench }) => bench === 'load-replicas');
    return [...rows, ...replicated].map((row) => ({ ...row, target: null }));
  }
  return LINES.flatMap(([bench, size, lines]) =>
    lines.flatMap(([name, figure, unit, { target = null, limit, only = peer } = {}]): Row[] => {
      const part = figure.slice(0, figure.indexOf('.'));
      const row = { name, bench, size, part, figure, unit, target };
      return only === peer ? [{ ...row, ...(limit !== undefined && { limit }) }] : [];
    }),
  );
}
