import assert from 'node:assert/strict';
import { Console } from 'node:console';
import { Writable } from 'node:stream';
import { test } from 'node:test';
import { runInNewContext } from 'node:vm';

import type { Logger } from '../../src/index.ts';
import { StateError } from '../../src/index.ts';
import { slow } from '../support/slow.ts';
import { Stage } from './stage.ts';

/* `npm run test:apps` tries the real loggers of pino, winston, NestJS and Sentry. */

/** Makes a listener fail, on a node with this logger. */
function logFailure(logger: Logger, error = new Error('100%d broken')): Promise<void> {
  return Stage.run(async (stage) => {
    const { runtime, ...options } = stage.options();
    const db = await stage.node({ ...options, runtime: { ...runtime, logger } });
    db.on('update', () => {
      throw error;
    });
    db.setTags({ role: 'new' });
    await stage.world.sleep(10);
  });
}

function recorder(): { logger: Logger; warnings: unknown[][] } {
  const warnings: unknown[][] = [];
  const warn = (...args: unknown[]): void => void warnings.push(args);
  return { logger: { debug() {}, info() {}, warn, error() {} }, warnings };
}

const TEXT = 'a listener (on update) threw: 100%d broken';

test('a logger gets the fields first, with an error also as err', async () => {
  const { logger, warnings } = recorder();
  await logFailure(logger);
  const error = new Error('100%d broken');
  assert.deepEqual(warnings, [
    [{ code: 'WARN_LISTENER', hook: 'on update', error, err: error }, TEXT],
  ]);
});

test('a logger with transports, as winston has, gets one object that JSON can show', async () => {
  const { logger, warnings } = recorder();
  await logFailure(Object.assign(logger, { transports: [], log() {} }));
  const [[{ error, ...line }]] = JSON.parse(JSON.stringify(warnings)) as [[{ error: Error }]];
  assert.deepEqual(line, { code: 'WARN_LISTENER', hook: 'on update', message: TEXT });
  assert.match(error.stack!, /^Error: 100%d broken\n/);
});

test("the fields of pino's own lines are left to it", () =>
  Stage.run(async (stage) => {
    const { logger, warnings } = recorder();
    const { runtime, ...options } = stage.options();
    const pino = Object.assign(logger, { bindings: () => ({}) });
    const db = await stage.node({ ...options, runtime: { ...runtime, logger: pino } });
    db.node.logger.warn({ node: 'b', hostname: 'web-2' }, 'text');
    assert.deepEqual(warnings, [[{ node: 'b', 'networkdb.hostname': 'web-2' }, 'text']]);
  }));

async function printedFor(error?: Error): Promise<string> {
  let output = '';
  const stream = new Writable({
    write(chunk, _, done) {
      output += String(chunk);
      done();
    },
  });
  await logFailure(new Console(stream), error);
  return output;
}

test('a console prints the message first', async () => {
  const output = await printedFor();
  assert.ok(output.includes(`networkdb: ${TEXT} {\n  code: 'WARN_LISTENER'`), output);
});

slow('a console prints no control character of an error, wherever it is', async () => {
  const text = 'red\x1b[31m\x9b2J\r\u202e\nnetworkdb: forged';
  for (const error of [
    new Error(text),
    new Error('outer', { cause: new Error(text) }),
    new AggregateError([new Error(text)]),
    Object.assign(new Error('outer'), { original: new Error(text) }),
    Object.assign(new Error('outer'), { name: text }),
  ]) {
    const output = await printedFor(Object.assign(error, { status: 418 }));
    assert.doesNotMatch(output, /[^\P{C}\n]|^networkdb: forged/mu);
    assert.match(output, /red\\[^]*status: 418/);
  }
});

test('an error that a codec has caused is logged with its code, and without the value', async () => {
  const refusal = new StateError('ERR_TABLE_CODEC', 'refused', { cause: new Error('secret') });
  const wrapped = Object.assign(new Error('secret', { cause: refusal }), { code: 'E_ORDER' });
  for (const error of [refusal, wrapped]) {
    const { logger, warnings } = recorder();
    await logFailure(logger, error);
    const { code, message } = (warnings[0]![0] as { error: typeof error }).error;
    assert.deepEqual([code, message], [error.code, 'the codec refused a value']);
  }
});

test("pino gets an error's properties only under err, where users redact them", async () => {
  const { logger, warnings } = recorder();
  const error = Object.assign(new Error('invalid'), { code: 'E_FORM', value: 'secret' });
  await logFailure(Object.assign(logger, { bindings: () => ({}) }), error);
  assert.deepEqual(warnings[0]?.[0], {
    code: 'WARN_LISTENER',
    hook: 'on update',
    error: { name: 'Error', code: 'E_FORM' },
    err: error,
  });
});

slow('winston, NestJS and Sentry get each cause of an error once', async () => {
  const root = new Error('disk full');
  const error = new Error('not saved', { cause: new AggregateError([root], 'all failed') });
  root.cause = error;
  for (const marks of [
    { transports: [], log() {} },
    { info: undefined, log() {} },
    { fmt: {}, fatal() {} },
  ]) {
    const { logger, warnings } = recorder();
    await logFailure(Object.assign(logger, marks as object), error);
    assert.deepEqual(JSON.stringify(warnings).match(/(?<=Caused by: )[^\\]*/g), [
      'AggregateError: all failed',
      'Error: disk full',
    ]);
  }
});

test('an error that is frozen or of another realm reaches the logger as an ordinary one', async () => {
  for (const error of [Object.freeze(new Error('odd')), runInNewContext("new Error('odd')")]) {
    const { logger, warnings } = recorder();
    await logFailure(logger, error as Error);
    const { err } = warnings[0]![0] as { err: unknown };
    assert.ok(err instanceof Error && Object.isExtensible(err));
    assert.match(err.stack!, /^Error: odd\n {4}at /);
  }
});
