import { Controller, Inject, Scope } from '@nestjs/common';
import type { RequestContext } from '@nestjs/microservices';
import {
  CONTEXT,
  EventPattern,
  MessagePattern,
  Payload,
  RpcException,
} from '@nestjs/microservices';
import { concat, EMPTY, firstValueFrom, of, Subject, throwError, timeout } from 'rxjs';

import type { Contract } from './stage.ts';
import { collect, until } from './stage.ts';

export const INTERNAL = { error: { status: 'error', message: 'Internal server error' } };

/** What a handler does, and what its caller gets. */
const RESULTS: [() => unknown, unknown[]][] = [
  [() => 0, [0]],
  [() => null, [null]],
  [() => undefined, []],
  [() => ({ err: 'a value' }), [{ err: 'a value' }]],
  [() => new Date(0), ['1970-01-01T00:00:00.000Z']],
  [() => Promise.resolve(of(1, 2)), [1, 2]],
  [() => EMPTY, []],
  [() => of(undefined, null, 3), [undefined, null, 3]],
  [() => 1n, [INTERNAL]],
  [() => Promise.reject(new Error('a secret')), [INTERNAL]],
  [
    () =>
      concat(
        of(1),
        throwError(() => new RpcException({ code: 7 })),
      ),
    [1, { error: { code: 7 } }],
  ],
];

export const HANDLERS: Contract[] = [
  {
    name: 'a handler answers with values, promises, streams and errors',
    async play({ listen, send }) {
      @Controller()
      class Results {
        @MessagePattern('result')
        result(@Payload() at: number) {
          return RESULTS[at]![0]();
        }
      }
      await listen(Results);
      return Promise.all(RESULTS.map((_, at) => send('result', at)));
    },
    answer: RESULTS.map(([, answers]) => answers),
  },
  {
    name: 'a controller in the scope of a request gets its data, with any kind of pattern',
    async play({ listen, send }) {
      @Controller({ scope: Scope.REQUEST })
      class Scoped {
        @Inject(CONTEXT) readonly request!: RequestContext<number>;
        @MessagePattern(['text', 7, { b: 1, a: 2 }])
        data() {
          return this.request.data;
        }
      }
      await listen(Scoped);
      return Promise.all(['text', 7, { a: 2, b: 1 }].map((pattern, at) => send(pattern, at)));
    },
    answer: [[0], [1], [2]],
  },
  {
    name: 'an event reaches all handlers of its pattern, and waits for no earlier one',
    async play({ client, listen }) {
      const heard: string[] = [];
      @Controller()
      class Listeners {
        @EventPattern('sold')
        async slow(@Payload() at: number) {
          heard.push(`slow ${at}`);
          await until(() => heard.length === 6);
        }
        @EventPattern('sold')
        broken(@Payload() at: number) {
          heard.push(`broken ${at}`);
          throw new Error('no database');
        }
      }
      @Controller()
      class Answers {
        @MessagePattern('sold')
        answer(@Payload() at: number) {
          heard.push(`answer ${at}`);
        }
      }
      await Promise.all([listen(Listeners), listen(Answers)]);
      for (const at of [1, 2]) client.emit('sold', at);
      await until(() => heard.length === 6);
      return heard.sort();
    },
    answer: ['answer 1', 'answer 2', 'broken 1', 'broken 2', 'slow 1', 'slow 2'],
  },
  {
    name: 'a listener answers a request only until a @MessagePattern exists',
    async play({ listen, send }) {
      let [heard, isHolding] = [0, false];
      @Controller()
      class Audit {
        @EventPattern('order')
        async note(@Payload() count: number) {
          heard += count;
          await until(() => !isHolding);
          return 'noted';
        }
        @MessagePattern('heard')
        count() {
          return heard;
        }
      }
      @Controller()
      class Orders {
        @MessagePattern('order')
        order() {
          return 'placed';
        }
      }
      await listen(Audit);
      const answers = await send('order');
      await listen(Orders);
      isHolding = true;
      answers.push(...(await send('order')), ...(await send('order')));
      isHolding = false;
      return [...answers, ...(await send('heard'))];
    },
    answer: ['noted', 'placed', 'placed', 1],
    difference: {
      redis: ['noted', 'placed', 'placed', 3],
      nats: ['noted', 'placed', 'placed', 3],
      reason: 'a broker gives each request to the listener too, and the quicker answer wins',
    },
  },
  {
    name: 'a request without a server fails',
    async play({ client }) {
      const [last] = await collect(client.send('nobody', 1).pipe(timeout(200)));
      return (last as { error: string }).error.startsWith('no server')
        ? 'no server'
        : 'another error';
    },
    answer: 'no server',
    difference: {
      redis: 'another error',
      nats: 'another error',
      reason: 'on Redis it waits until timeout(), and NATS has its own text',
    },
  },
  {
    name: 'a stream ends at its server when the client has taken the first value',
    async play({ client, listen, options, send }) {
      const rest = new Subject();
      @Controller()
      class Feed {
        @MessagePattern('feed')
        feed() {
          return concat(of('first'), rest);
        }
        @MessagePattern('open')
        isOpen() {
          return rest.observed;
        }
      }
      await listen(Feed);
      const first = await firstValueFrom(client.send<string>('feed', 1));
      // Our cancellation and the next request may arrive in either order.
      if ('strategy' in options()) await until(() => !rest.observed);
      const [isOpen] = await send('open');
      rest.complete();
      return [first, isOpen];
    },
    answer: ['first', false],
    difference: {
      redis: ['first', true],
      nats: ['first', true],
      reason: 'a broker does not tell the server, and the stream leaks',
    },
  },
];
