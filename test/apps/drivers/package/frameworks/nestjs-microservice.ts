import { AsyncLocalStorage } from 'node:async_hooks';
import { setTimeout as delay } from 'node:timers/promises';

import { Controller, Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import type { ClientProxy, MicroserviceOptions, RedisContext, Server } from '@nestjs/microservices';
import {
  ClientProxyFactory,
  Ctx,
  EventPattern,
  MessagePattern,
  Payload,
  RpcException,
  Transport,
} from '@nestjs/microservices';
import { NetworkDB } from 'networkdb';
import {
  concat,
  finalize,
  firstValueFrom,
  lastValueFrom,
  NEVER,
  of,
  range,
  tap,
  throwError,
  timeout,
} from 'rxjs';
import { NetworkClient, NetworkServer } from 'networkdb/nestjs';

import type { Host } from '../host.ts';
import { HOST } from '../host.ts';

/** A microservice and a client. Patterns that begin with a role have a handler only in the replica of that role. */
export async function startMicroservice({ role, network, redis, hear }: Host) {
  let openStreams = 0;
  const hooked = new AsyncLocalStorage<unknown>();

  @Controller()
  class Handlers {
    @MessagePattern(`${role}.echo`)
    echo(@Payload() data: unknown) {
      return data;
    }
    @MessagePattern({ role, cmd: 'channel/ü' }, Transport.REDIS)
    channel(@Ctx() context: RedisContext) {
      return context.getChannel();
    }
    @MessagePattern(`${role}.metadata`)
    metadata() {
      return hooked.getStore();
    }
    @MessagePattern(`${role}.nothing`)
    nothing() {}
    @MessagePattern(`${role}.slow`)
    slow() {
      hear('began', role);
      return delay(1_000, 'done');
    }
    @MessagePattern(`${role}.count`)
    count(@Payload() count: number) {
      return range(0, count);
    }
    @MessagePattern(`${role}.break`)
    break() {
      return concat(
        of(1, 2),
        throwError(() => new RpcException({ code: 'BROKEN' })),
      );
    }
    @MessagePattern(`${role}.refuse`)
    refuse() {
      throw new RpcException('out of stock');
    }
    @MessagePattern(`${role}.crash`)
    crash() {
      throw new Error('a secret');
    }
    @MessagePattern(`${role}.bigint`)
    bigint(@Payload() isLast: boolean) {
      return isLast ? 1n : of(1, 2n, 3);
    }
    @MessagePattern(`${role}.endless`)
    endless() {
      openStreams += 1;
      return concat(of('first'), NEVER).pipe(finalize(() => (openStreams -= 1)));
    }
    @MessagePattern('everywhere')
    everywhere(@Payload() data: unknown) {
      hear('ran', data);
      return data;
    }
    @MessagePattern('anywhere')
    anywhere() {
      return role;
    }
    @EventPattern('parting')
    parting(@Payload() { at }: { at: number }) {
      hear('parting', at);
    }
    @EventPattern('created')
    created(@Payload() data: unknown) {
      if (data === 'poison') throw new Error('the handler fails');
      hear('created', data);
    }
  }

  const onRedis = { transport: Transport.REDIS, options: redis } as const;
  const listen = async (controller: new () => object, on = network) => {
    @Module({ controllers: [controller] })
    class AppModule {}
    const app = await NestFactory.createMicroservice<MicroserviceOptions>(AppModule, {
      ...(on ? { strategy: new NetworkServer(on) } : onRedis),
      logger: false,
    });
    await app.listen();
    return app;
  };
  const apps = [await listen(Handlers)];
  const client: ClientProxy = network
    ? new NetworkClient(network)
    : ClientProxyFactory.create(onRedis);

  return {
    emit: (pattern: string, data: unknown) =>
      lastValueFrom(client.emit<unknown>(pattern, data), { defaultValue: undefined }),
    /** @returns the answers, and then the error if there is one */
    async send(pattern: unknown, data: unknown, limitMs?: number) {
      const answers: unknown[] = [];
      const stream = client
        .send<unknown>(pattern, data)
        .pipe(tap((answer) => answers.push(answer)));
      try {
        await lastValueFrom(limitMs ? stream.pipe(timeout(limitMs)) : stream, {
          defaultValue: null,
        });
      } catch (error) {
        const { code, message } = error as { code?: string; message?: string };
        answers.push({ error: error instanceof Error ? (code ?? message) : error });
      }
      return answers;
    },
    /** Sends a request with Nest's hooks for tracing. @returns the metadata that its handler has seen */
    async sendMetadata(metadata: Record<string, string>) {
      const server = Reflect.get(apps[0]!, 'serverInstance') as Server;
      server.setOnProcessingStartHook(
        (_, context, done) => void hooked.run((context as RedisContext).getMetadata(), done),
      );
      server.setOnProcessingEndHook((_, context) =>
        hear('ended', (context as RedisContext).getChannel()),
      );
      client.setOnDispatchHook((packet) => Object.assign(packet, { metadata }));
      return lastValueFrom(client.send<unknown>(`${role}.metadata`, 1));
    },
    /** Opens streams, and unsubscribes from each after its first answer. */
    async sample(pattern: string, count: number) {
      const firsts = Array.from({ length: count }, () => firstValueFrom(client.send(pattern, 0)));
      return (await Promise.all(firsts)).length;
    },
    openStreams: () => openStreams,
    /** Emits more than a connection takes at once, and ends the process as a script does. */
    async emitAndExit(count: number) {
      for (let at = 0; at < count; at += 1)
        await lastValueFrom(client.emit('parting', { at, padding: 'x'.repeat(20_000) }));
      await client.close();
      process.exit(0);
    },
    /** Starts a second microservice in this process. */
    async listenLate() {
      @Controller()
      class Late {
        @MessagePattern('late.ask')
        ask() {
          return 'here';
        }
        @EventPattern('late.tell')
        tell(@Payload() data: unknown) {
          hear('late', data);
        }
      }
      apps.push(await listen(Late));
    },
    /** Starts a microservice on a node whose tables have no room. @returns its answer to a request */
    async listenWhenFull() {
      const limits = { maxBytes: 1 };
      const db = await NetworkDB.create({ bindAddress: HOST, bindPort: 0, limits });
      db.on('warning', () => undefined);
      const full = await db.joinNetwork('full');
      const app = await listen(Handlers, full);
      const answer = await lastValueFrom(new NetworkClient(full).send<unknown>('anywhere', 1));
      await db.stop(() => app.close());
      return answer;
    },
    async close() {
      await Promise.all(apps.map((app) => app.close()));
      await client.close();
    },
  };
}
