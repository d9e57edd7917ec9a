import { setTimeout as delay } from 'node:timers/promises';

import { Controller, Module, UseInterceptors } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { EventPattern, MessagePattern } from '@nestjs/microservices';
import { concat, defer, of } from 'rxjs';

import type { Contract } from './stage.ts';
import { until } from './stage.ts';

type Kind = 'a promise' | 'an Observable' | 'an interceptor';

/** A controller whose handler ends a moment after the step `close`. */
function busy(isEvent: boolean, kind: Kind) {
  const steps: string[] = [];
  const work = async (): Promise<string> => {
    steps.push('begun');
    await until(() => steps.includes('close'));
    await delay(50);
    steps.push('saved');
    return 'done';
  };
  const Pattern: MethodDecorator = isEvent ? EventPattern('work') : MessagePattern('work');
  const Intercept =
    kind === 'an interceptor'
      ? UseInterceptors({ intercept: (_, next) => next.handle() })
      : UseInterceptors();
  @Controller()
  class Busy {
    @Pattern
    @Intercept
    work() {
      return kind === 'an Observable' ? concat(of('first'), defer(work)) : work();
    }
    onModuleDestroy() {
      steps.push('destroy');
    }
    onApplicationShutdown() {
      steps.push('shutdown');
    }
  }
  const closeWhenBegun = async (closable: { close(): unknown }): Promise<string[]> => {
    await until(() => steps.length > 0);
    steps.push('close');
    await closable.close();
    return [...steps];
  };
  return { Busy, closeWhenBegun };
}

const IN_ORDER = ['begun', 'close', 'saved', 'destroy', 'shutdown'];

export const SHUTDOWNS: Contract[] = [
  ...(['a promise', 'an Observable', 'an interceptor'] as const).flatMap((kind): Contract[] => [
    {
      name: `the shutdown hooks wait for an event with ${kind}`,
      async play({ client, listen }) {
        const { Busy, closeWhenBegun } = busy(true, kind);
        const app = await listen(Busy);
        client.emit('work', 1);
        return closeWhenBegun(app);
      },
      answer: IN_ORDER,
    },
    {
      name: `the shutdown hooks wait for a request with ${kind}, and its answer arrives`,
      async play({ listen, send }) {
        const { Busy, closeWhenBegun } = busy(false, kind);
        const [steps, answers] = await Promise.all([
          closeWhenBegun(await listen(Busy)),
          send('work'),
        ]);
        return [...steps, answers.at(-1)];
      },
      answer: [...IN_ORDER, 'done'],
    },
  ]),
  {
    name: 'beside an HTTP server, only onApplicationShutdown() waits for an event',
    async play({ client, options, start }) {
      const { Busy, closeWhenBegun } = busy(true, 'an interceptor');
      @Module({ controllers: [Busy] })
      class AppModule {}
      const app = await NestFactory.create(AppModule, { logger: false });
      const microservice = app.connectMicroservice(options());
      await app.init();
      await start(microservice);
      client.emit('work', 1);
      return closeWhenBegun(app);
    },
    answer: ['begun', 'close', 'destroy', 'saved', 'shutdown'],
  },
  {
    name: 'a client fails its open requests when it closes, and connects again for the next',
    async play({ client, listen, send }) {
      const { Busy, closeWhenBegun } = busy(false, 'a promise');
      await listen(Busy);
      const [answers] = await Promise.all([send('work'), closeWhenBegun(client)]);
      return [answers, await send('work')];
    },
    answer: [[{ error: 'Connection closed' }], ['done']],
  },
  {
    name: 'a server that has closed can listen again',
    async play({ listen, send, start }) {
      @Controller()
      class Again {
        @MessagePattern('again')
        again() {
          return 'here';
        }
      }
      const app = await listen(Again);
      await app.close();
      await start(app);
      return send('again');
    },
    answer: ['here'],
  },
];
