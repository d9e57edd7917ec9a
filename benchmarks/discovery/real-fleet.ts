import { setTimeout as pause } from 'node:timers/promises';

import { now } from '../brokers/pacing.ts';
import { cpuMicrosOf } from '../brokers/server.ts';
import { Remote } from '../framework/remote.ts';
import { HOST } from './clients/client.ts';
import type { Backend, Usage } from './fleet.ts';
import { Fleet } from './fleet.ts';
import type { Loopback } from './loopback.ts';
import type { Tally } from './requests.ts';
import { GATEWAYS, REQUESTS_PER_SECOND } from './requests.ts';
import { PeerServer } from './servers.ts';
import type { Settings } from './sides.ts';
import type { Commands, News } from './worker.ts';

type Worker = Remote<Commands, News>;

export const BACKENDS = 4;
const SERVER_PORT = 2_000;
const FIRST_MEMBER_PORT = 7_000;
const STOP_LIMIT_MS = 30_000;

/** A process for each gateway and backend, and the server of a peer. */
export class RealFleet extends Fleet {
  readonly #settings: Settings;
  readonly #folder: string;
  readonly #loopback: Loopback;
  readonly #server: PeerServer | null;
  /** The gateways come first. */
  readonly #workers: Worker[] = [];

  /** @param folder - has the side's library */
  constructor(settings: Settings, folder: string, loopback: Loopback) {
    super();
    this.#settings = settings;
    this.#folder = folder;
    this.#loopback = loopback;
    this.#server = serverOf(settings);
  }

  /** Starts the server and the gateways. */
  async open(): Promise<void> {
    await this.#server?.start(this.#loopback.launcher);
    for (let at = 0; at < GATEWAYS; at += 1) {
      const { worker } = await this.#spawn();
      worker.onNews((news) => this.lists.note(at, news.ports, news.at));
      await worker.call('startGateway');
    }
  }

  async close(): Promise<void> {
    await Promise.all([
      this.#server?.kill(),
      ...this.#workers.map(({ child }) => child.stop('SIGKILL')),
    ]);
    this.#loopback.close();
  }

  readonly now = now;
  readonly random = Math.random;

  sleep(ms: number): Promise<void> {
    return pause(ms);
  }

  async usage(): Promise<Usage> {
    const running = this.#workers.map(({ child }) => child).filter(({ isOver }) => !isOver);
    const all = this.#server === null ? running : [...running, this.#server];
    const micros = await Promise.all(all.map(({ pid }) => cpuMicrosOf(pid)));
    return { cpuMs: micros.reduce((sum, each) => sum + each) / 1_000, ...this.#loopback.sent() };
  }

  async beginRequests(): Promise<void> {
    const perSecond = (BACKENDS * REQUESTS_PER_SECOND) / GATEWAYS;
    await Promise.all(this.#gateways.map((gateway) => gateway.call('beginRequests', perSecond)));
  }

  async endRequests(): Promise<Tally> {
    const tallies = await Promise.all(this.#gateways.map((gateway) => gateway.call('endRequests')));
    return tallies.reduce((a, b) => ({
      sent: a.sent + b.sent,
      failed: a.failed + b.failed,
      timedOut: a.timedOut + b.timedOut,
    }));
  }

  async killServer(): Promise<() => Promise<void>> {
    await this.#server?.kill();
    return async () => this.#server?.start(this.#loopback.launcher);
  }

  protected async loadBackend(port: number): Promise<Backend> {
    const { worker, importMs, cpuMs } = await this.#spawn();
    const { child } = worker;
    return {
      port,
      importMs,
      start: () => worker.call('startBackend', port),
      cpuMs: async () => (await worker.call('cpuMs')) - cpuMs,
      async stop() {
        const { code } = await child.stop('SIGTERM', STOP_LIMIT_MS);
        if (code !== 0) throw new Error(`a backend did not stop in order:\n${child.tail()}`);
      },
      kill: () => child.kill(),
      freeze: () => child.kill('SIGSTOP'),
      sicken: () => worker.call('sicken'),
    };
  }

  get #gateways(): Worker[] {
    return this.#workers.slice(0, GATEWAYS);
  }

  async #spawn(): Promise<{ worker: Worker; importMs: number; cpuMs: number }> {
    const worker: Worker = new Remote(
      new URL('./worker.js', import.meta.url),
      this.#loopback.launcher,
    );
    const memberPort = FIRST_MEMBER_PORT + this.#workers.length;
    this.#workers.push(worker);
    const seeds = this.#gateways.map((_, at) => `${HOST}:${FIRST_MEMBER_PORT + at}`);
    const place = { folder: this.#folder, serverPort: SERVER_PORT, memberPort, seeds };
    return { worker, ...(await worker.call('load', this.#settings, place)) };
  }
}

function serverOf(settings: Settings): PeerServer | null {
  if (settings.system === 'networkdb') return null;
  if (settings.system === 'consul') return PeerServer.consul(SERVER_PORT);
  return PeerServer.etcd(SERVER_PORT, SERVER_PORT + 1, settings.serverFlags);
}
