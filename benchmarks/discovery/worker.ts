import { once } from 'node:events';
import { Agent, createServer, get } from 'node:http';

import { now } from '../brokers/pacing.ts';
import { serve, tell } from '../framework/serve.ts';
import type { Connect, Place } from './clients/client.ts';
import { HOST } from './clients/client.ts';
import { importConsul } from './clients/consul.ts';
import { importEtcd } from './clients/etcd.ts';
import { importOurs } from './clients/ours.ts';
import type { Tally } from './requests.ts';
import { TIMEOUT_MS, WORK_MS } from './requests.ts';
import type { Settings } from './sides.ts';

/* A backend or a gateway. All systems run this program, and differ only in their client. */

/** A gateway's list has changed. */
export interface News {
  readonly ports: readonly number[];
  readonly at: number;
}

export type Commands = typeof commands;

type Answer = 'good' | 'failed' | 'timed out';

/** It closes an idle connection before the backend does, so that no request meets a closing one. */
const agent = new Agent({ keepAlive: true, timeout: 4_000 });

let connect: Connect;
let isHealthy = true;
let pick: () => number | undefined;
let traffic: NodeJS.Timeout | undefined;
const answers: Promise<Answer>[] = [];

function importLibrary(settings: Settings, place: Place): Promise<Connect> | Connect {
  if (settings.system === 'networkdb') return importOurs(settings, place);
  return settings.system === 'etcd' ? importEtcd(settings, place) : importConsul(settings, place);
}

function request(port: number | undefined): Promise<Answer> {
  if (port === undefined) return Promise.resolve('failed');
  return new Promise((resolve) => {
    const signal = AbortSignal.timeout(TIMEOUT_MS);
    const fail = (): void => resolve(signal.aborted ? 'timed out' : 'failed');
    get({ host: HOST, port, agent, signal }, (response) => {
      response.resume().on('close', () => {
        if (response.complete && response.statusCode === 200) resolve('good');
        else fail();
      });
    }).on('error', fail);
  });
}

const commands = {
  cpuMs(): number {
    const { user, system } = process.cpuUsage();
    return (user + system) / 1_000;
  },

  /** @returns how long the import took, and the processor time before it */
  async load(settings: Settings, place: Place): Promise<{ importMs: number; cpuMs: number }> {
    const [cpuMs, start] = [commands.cpuMs(), now()];
    connect = await importLibrary(settings, place);
    return { importMs: now() - start, cpuMs };
  },

  async startBackend(port: number): Promise<{ joinMs: number; joinedAt: number }> {
    const server = createServer(({ url }, response) => {
      response.statusCode = isHealthy ? 200 : 503;
      if (url === '/health') response.end();
      else setTimeout(() => response.end('ok'), WORK_MS);
    });
    await once(server.listen(port, HOST), 'listening');
    const start = now();
    const client = await connect();
    const joinedAt = now();
    client.register(port, () => isHealthy);
    process.once('SIGTERM', () => {
      void client.stop(() => once(server.close(), 'close')).then(() => process.exit());
    });
    return { joinMs: joinedAt - start, joinedAt };
  },

  /** From now on, the backend's check fails, and so does each request. */
  sicken(): void {
    isHealthy = false;
  },

  async startGateway(): Promise<void> {
    pick = (await connect()).follow((ports) => tell({ ports, at: now() } satisfies News));
  },

  beginRequests(perSecond: number): void {
    traffic = setInterval(() => answers.push(request(pick())), 1_000 / perSecond);
  },

  async endRequests(): Promise<Tally> {
    clearInterval(traffic);
    const results = await Promise.all(answers.splice(0));
    return {
      sent: results.length,
      failed: results.filter((answer) => answer !== 'good').length,
      timedOut: results.filter((answer) => answer === 'timed out').length,
    };
  },
};

serve(commands);
