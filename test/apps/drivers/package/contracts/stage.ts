import type { INestMicroservice, Type } from '@nestjs/common';
import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import type { ClientProxy, MicroserviceOptions } from '@nestjs/microservices';
import { ClientProxyFactory, Transport } from '@nestjs/microservices';
import { NetworkDB } from 'networkdb';
import { NetworkClient, NetworkServer } from 'networkdb/nestjs';
import type { Observable } from 'rxjs';

import { HOST } from '../host.ts';

export type TransportName = 'networkdb' | 'redis' | 'nats';

/** One transport, with the same means for each. */
export interface Stage {
  readonly client: ClientProxy;
  /** The options of a new server. */
  readonly options: () => MicroserviceOptions;
  /** Lets a server listen, and waits until clients reach it. */
  readonly start: (app: INestMicroservice) => Promise<void>;
  readonly listen: (...controllers: Type[]) => Promise<INestMicroservice>;
  /** @returns the answers, and then the error if there is one */
  readonly send: (pattern: unknown, data?: unknown) => Promise<unknown[]>;
  readonly close: () => Promise<void>;
}

/** A part of the script, and what it gives on our transport. Nest's must give the same, unless a difference is listed. */
export interface Contract {
  readonly name: string;
  readonly play: (stage: Stage) => Promise<unknown>;
  readonly answer: unknown;
  readonly difference?: {
    readonly redis?: unknown;
    readonly nats?: unknown;
    readonly reason: string;
  };
}

export async function collect(stream: Observable<unknown>): Promise<unknown[]> {
  const answers: unknown[] = [];
  await stream
    .forEach((answer) => void answers.push(answer))
    .catch((error: unknown) =>
      answers.push({ error: error instanceof Error ? error.message : error }),
    );
  return answers;
}

/** The parent process limits the wait. */
export async function until(holds: () => boolean | Promise<boolean>): Promise<void> {
  while (!(await holds())) await new Promise((resolve) => setTimeout(resolve, 5));
}

export async function openStage(name: TransportName): Promise<Stage> {
  const { options, client, close } = name === 'networkdb' ? await ours() : broker(name);
  const apps: INestMicroservice[] = [];
  const start: Stage['start'] = async (app) => {
    await app.listen();
    // Nest does not wait until NATS has the subscriptions.
    if (name === 'nats') await app.unwrap<{ flush(): Promise<void> }>().flush();
  };
  return {
    client,
    start,
    options,
    async listen(...controllers) {
      @Module({ controllers })
      class AppModule {}
      const app = await NestFactory.createMicroservice(AppModule, { ...options(), logger: false });
      apps.push(app);
      await start(app);
      return app;
    },
    send: (pattern, data = 1) => collect(client.send(pattern, data)),
    async close() {
      await client.close();
      await Promise.all(apps.map((app) => app.close()));
      await close();
    },
  };
}

type Means = Pick<Stage, 'options' | 'client' | 'close'>;

/** The client is on one member, and the servers on another. */
async function ours(): Promise<Means> {
  const local = { bindAddress: HOST, bindPort: 0 };
  const [a, b] = [await NetworkDB.create(local), await NetworkDB.create(local)];
  await b.join([`${HOST}:${a.localMember.port}`]);
  const [near, far] = [await a.joinNetwork('shop'), await b.joinNetwork('shop')];
  return {
    options: () => ({ strategy: new NetworkServer(far) }),
    client: new NetworkClient(near),
    close: () => a.close().then(() => b.close()),
  };
}

/** Nest's transports at their best: without `gracefulShutdown`, they wait for no handler. */
function broker(name: 'redis' | 'nats'): Means {
  const { REDIS_PORT, NATS_PORT = '' } = process.env;
  const graceful = { gracefulShutdown: true };
  const options =
    name === 'redis'
      ? {
          transport: Transport.REDIS as const,
          options: { host: HOST, port: Number(REDIS_PORT), ...graceful },
        }
      : {
          transport: Transport.NATS as const,
          options: { servers: `${HOST}:${NATS_PORT}`, ...graceful },
        };
  return {
    options: () => options,
    client: ClientProxyFactory.create(options),
    close: () => Promise.resolve(),
  };
}
