import type { Profiler } from 'node:inspector';
import { Session } from 'node:inspector';
import { setTimeout as sleep } from 'node:timers/promises';

import type {
  Address,
  GossipError,
  ListenOptions,
  TransportHandlers,
} from '../../src/runtime/index.ts';

/*
 * Lists the source files that run between `table.set()` and the first packet, and between that packet's arrival and a
 * watcher. V8's coverage counts every file in which a function ran. Two encrypted members talk over loopback. A probe or
 * another timer can fall into a journey, so the shortest of several journeys counts.
 */

const ROUNDS = 9;
/** Long enough for the retransmissions of the last write to end. */
const REST_MS = 450;

const session = new Session();
session.connect();
session.post('Profiler.enable');
session.post('Profiler.startPreciseCoverage', { callCount: true });

// Coverage is exact only for code that is loaded after it has started.
const { json, NetworkDB } = await import('../../src/index.ts');
const { NodeTransport } = await import('../../src/runtime/node/index.ts');

/** Returns the files of `src/` that ran since the last call. */
function takeFiles(): string[] {
  let scripts: Profiler.ScriptCoverage[] = [];
  session.post('Profiler.takePreciseCoverage', (_error, { result }) => (scripts = result));
  return scripts
    .filter(({ url }) => !url.includes('/node_modules/'))
    .filter(({ functions }) =>
      functions.some(({ ranges }) => ranges.some(({ count }) => count > 0)),
    )
    .flatMap(({ url }) => /\.test-dist\/src\/(.*)\.js$/.exec(url)?.[1] ?? [])
    .sort();
}

/** Reports packets that are large enough to carry the written value. */
class ObservedTransport extends NodeTransport {
  onSend: (() => void) | null = null;

  override listen(
    options: ListenOptions,
    handlers: TransportHandlers,
    done: (error: GossipError | null, bound: Address) => void,
  ): void {
    const onPacket = (bytes: Uint8Array, from: Address): void => {
      if (bytes.length > VALUE.length) takeFiles();
      handlers.onPacket(bytes, from);
    };
    super.listen(options, { onPacket, onStream: (stream) => handlers.onStream(stream) }, done);
  }

  override sendPacket(
    to: Address,
    bytes: Uint8Array,
    done?: (error: GossipError | null) => void,
  ): void {
    if (bytes.length > VALUE.length) {
      this.onSend?.();
      this.onSend = null;
    }
    super.sendPacket(to, bytes, done);
  }
}

const VALUE = 'x'.repeat(300);
const options = {
  bindAddress: '127.0.0.1',
  bindPort: 0,
  encryption: { keys: [new Uint8Array(32).fill(1)] },
};
const transport = new ObservedTransport();
const writer = await NetworkDB.create({ ...options, runtime: { transport } });
const reader = await NetworkDB.create({
  ...options,
  runtime: { transport: new ObservedTransport() },
});
await reader.join([`127.0.0.1:${writer.localMember.port}`]);
const table = (await writer.joinNetwork('n')).table('t', json());
const watch = (await reader.joinNetwork('n')).table('t', json()).watch();

const writes: string[][] = [];
const reads: string[][] = [];
for (let round = 0; round < ROUNDS; round += 1) {
  await sleep(REST_MS);
  const change = watch.next();
  transport.onSend = () => writes.push(takeFiles());
  takeFiles();
  table.set(`key-${round}`, VALUE);
  await change;
  reads.push(takeFiles());
}
await Promise.all([writer.close(), reader.close()]);

for (const [name, journeys] of Object.entries({
  'write to packet': writes,
  'packet to watcher': reads,
})) {
  const [files = []] = journeys.toSorted((a, b) => a.length - b.length);
  console.log(`${name}: ${files.length} files\n${files.map((file) => `  ${file}.ts\n`).join('')}`);
}
