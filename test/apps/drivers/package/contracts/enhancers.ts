import { Controller, UseFilters, UseGuards, UseInterceptors, UsePipes } from '@nestjs/common';
import type { Server } from '@nestjs/microservices';
import { EventPattern, MessagePattern, Payload, RpcException } from '@nestjs/microservices';
import { map, of, retry, throwError } from 'rxjs';

import { INTERNAL } from './handlers.ts';
import type { Contract } from './stage.ts';
import { until } from './stage.ts';

const refusal = (message: string) => ({ error: { status: 'error', message } });
const fail = (error: Error) => (): never => {
  throw error;
};

/** A decorator, the data that is sent, the data with which the handler runs, and the answers to a request. */
const ROWS: Record<string, [MethodDecorator, string, string[], unknown[]]> = {
  'a guard that reads the data': [
    UseGuards({ canActivate: (context) => context.switchToRpc().getData() === 'a' }),
    'a',
    ['a'],
    ['a'],
  ],
  'a guard that refuses': [
    UseGuards({ canActivate: () => Promise.resolve(false) }),
    'a',
    [],
    [refusal('Forbidden resource')],
  ],
  'a pipe that transforms': [
    UsePipes({ transform: (text: string) => `${text}!` }),
    'a',
    ['a!'],
    ['a!'],
  ],
  'a pipe that refuses': [
    UsePipes({ transform: fail(new RpcException('invalid')) }),
    'a',
    [],
    [refusal('invalid')],
  ],
  'an interceptor that maps': [
    UseInterceptors({
      intercept: (_, next) => next.handle().pipe(map((data: unknown) => ({ data }))),
    }),
    'a',
    ['a'],
    [{ data: 'a' }],
  ],
  'an interceptor that answers itself': [
    UseInterceptors({ intercept: () => of(1, 2) }),
    'a',
    [],
    [1, 2],
  ],
  'an interceptor that retries': [
    UseInterceptors({ intercept: (_, next) => next.handle().pipe(retry(1)) }),
    'bad',
    ['bad', 'bad'],
    [INTERNAL],
  ],
  'a filter that recovers': [UseFilters({ catch: () => of('spare') }), 'bad', ['bad'], ['spare']],
  'a filter with its own error': [
    UseFilters({ catch: () => throwError(() => 'sorry') }),
    'bad',
    ['bad'],
    [{ error: 'sorry' }],
  ],
  'a filter that throws': [
    UseFilters({ catch: fail(new Error('a secret')) }),
    'bad',
    ['bad'],
    [INTERNAL],
  ],
};

export const ENHANCERS: Contract[] = Object.entries(ROWS).map(
  ([name, [Enhance, data, runs, answers]]) => ({
    name: `${name} acts on a request and an event, between the processing hooks`,
    async play({ client, listen, send }) {
      const steps: string[] = [];
      const run = (text: string): string => {
        steps.push(text);
        if (text === 'bad') throw new Error('a secret');
        return text;
      };
      @Controller()
      class Enhanced {
        @MessagePattern('ask')
        @Enhance
        ask(@Payload() text: string) {
          return run(text);
        }
        @EventPattern('tell')
        @Enhance
        tell(@Payload() text: string) {
          return run(text);
        }
      }
      const server = Reflect.get(await listen(Enhanced), 'serverInstance') as Server;
      server.setOnProcessingStartHook((_id, _context, done) => {
        steps.push('start');
        return done();
      });
      server.setOnProcessingEndHook(() => void steps.push('end'));
      const answers = await send('ask', data);
      client.emit('tell', data);
      await until(() => steps.filter((step) => step === 'end').length >= 2);
      return { answers, steps };
    },
    answer: { answers, steps: ['start', ...runs, 'end', 'start', ...runs, 'end'] },
  }),
);
