import type { JoinClusterOptions, joinCluster, JoinedCluster, Table } from '../../../src/index.ts';
import { utf8 } from '../../../src/index.ts';
import type { SimProcess, World } from '../../../src/simulator/index.ts';
import { MemoryFiles } from '../../../src/simulator/index.ts';
import { codeOf } from '../service/caller.ts';

/** The `joinCluster()` of some release. */
export type Join = typeof joinCluster;

const RESTART_MS = 1_000;
const ignore = (): void => undefined;

/** A replica on its host. As a supervisor does, it starts its program again if that has timed out. */
export class Replica {
  readonly host: string;
  process: SimProcess;
  joined: JoinedCluster | null = null;
  /** The settings that it had at the moment when it was ready. */
  keysWhenReady: readonly string[] = [];
  /** When its latest process started, and what that has last said of its wait. */
  startedAt = 0;
  explanation: string | null = null;
  readonly files: MemoryFiles;
  readonly #start: () => SimProcess;

  constructor(
    world: World,
    host: string,
    join: Join,
    options: JoinClusterOptions,
    files = new MemoryFiles(),
  ) {
    const warn = (fields: object, message: string): void => {
      if ('code' in fields && fields.code === 'WARN_JOINING') this.explanation = message;
    };
    const logger = { debug: ignore, info: ignore, warn, error: ignore };
    const main = async ({ runtime }: SimProcess): Promise<void> => {
      try {
        const all = { ...options, bindAddress: host, runtime: { ...runtime, logger } };
        this.joined = await join('shop', all);
        this.keysWhenReady = [...this.settings.keys()];
      } catch (error) {
        if (codeOf(error) !== 'ERR_TIMEOUT') throw error;
        void world.sleep(RESTART_MS).then(() => (this.process = this.#start()), ignore);
      }
    };
    this.#start = () => {
      this.startedAt = world.now;
      this.explanation = null;
      return world.start(`${host} #${world.processes.length} at ${world.now}`, main, {
        host,
        files,
      });
    };
    this.host = host;
    this.files = files;
    this.process = this.#start();
  }

  /** @throws Error if it is not ready */
  get settings(): Table<string> {
    if (this.joined === null) throw new Error(`${this.host} is not ready`);
    return this.joined.network.table('settings', utf8(), { lifetime: 'network' });
  }

  /** A stop that cannot hand its entries over may reject. The promises judge what that has lost. */
  async stop(): Promise<void> {
    await this.joined?.db.stop().catch(ignore);
    this.process.crash();
  }
}
