import { inspect } from 'node:util';

import { fieldsWithoutKeys, withoutKeys } from '../key-text.ts';
import type { LogFields, Logger } from '../logger.ts';
import { printable } from '../text.ts';
import { caught, inContext } from './callbacks.ts';
import { errorText, hideInError, withoutProperties } from './thrown.ts';

type Level = keyof Logger;
type CodedError = Error & { readonly code?: unknown };
type Write = (level: Level, fields: LogFields, message: string) => unknown;

/**
 * Wraps the application's logger, so that it gets lines in the form it expects and cannot break anything. Control
 * characters in messages and fields are escaped, because they contain names chosen by other members. Whatever looks
 * like a key is hidden, except in the name of a node, which may be the id of its container.
 *
 * @param printWarning - is told of the logger's first failure
 */
export function hostLogger(
  logger: Logger,
  printWarning: (code: string, message: string, detail: string) => void,
): Logger {
  let hasFailed = false;
  const writeLine = writerFor(logger);
  const writePrintable: Write = (level, fields, message) =>
    writeLine(
      level,
      mapValues(fieldsWithoutKeys(fields, hideInError), printableValue),
      withoutKeys(printable(message)),
    );
  const write = caught(writePrintable, (error) => {
    if (hasFailed) return;
    hasFailed = true;
    const reason = error instanceof Error ? `: ${printable(error.message)}` : '';
    printWarning('WARN_LISTENER', `the logger threw, so lines are lost${reason}`, errorText(error));
  });
  const writeAsRegistered = inContext(write);
  const at = (level: Level) => (fields: LogFields, message: string) =>
    (keepsContext ? write : writeAsRegistered)(level, fields, message);
  return { debug: at('debug'), info: at('info'), warn: at('warn'), error: at('error') };
}

let keepsContext = false;

/**
 * Writes the lines that `report` logs in the present async context, so that a callback's failure is filed with its trace.
 * Other lines get the context in which the logger was handed over, because the present one may be any request's.
 */
export function logInPresentContext(report: () => void): void {
  const before = keepsContext;
  keepsContext = true;
  try {
    report();
  } finally {
    keepsContext = before;
  }
}

/** Whether {@link hostLogger} can write to a value. */
export function isLogger(value: unknown): boolean {
  return hasMethods(value, 'debug', 'info', 'warn', 'error') || isNestLogger(value);
}

/** A `LoggerService` of NestJS has `log` in place of `info`, and need not have `debug`. */
function isNestLogger(value: unknown): boolean {
  return hasMethods(value, 'log', 'warn', 'error') && !hasMethods(value, 'info');
}

function hasMethods(value: unknown, ...names: string[]): boolean {
  return names.every((name) => typeof (Object(value) as LogFields)[name] === 'function');
}

function writerFor(logger: Logger): Write {
  if (isNestLogger(logger)) {
    const nest = logger as unknown as Partial<Record<string, (text: string) => unknown>>;
    return (level, fields, message) =>
      nest[level === 'info' ? 'log' : level]?.(asText(fields, message));
  }
  const loose = logger as unknown as Record<Level, (...args: unknown[]) => unknown>;
  // winston takes one object. With the message first, a `%` in it would cost the fields.
  if ('transports' in logger && 'log' in logger) {
    return (level, fields, message) => loose[level]({ ...mapValues(fields, plainError), message });
  }
  // `console`
  if ('table' in logger && 'dir' in logger) {
    return (level, fields, message) =>
      loose[level]('%s', `networkdb: ${message}`, forTerminal(fields));
  }
  // `Sentry.logger`
  if ('fmt' in logger && 'fatal' in logger) {
    return (level, fields, message) => loose[level](message, mapValues(fields, errorAsText));
  }
  const isPino = 'bindings' in logger;
  return (level, given, message) => {
    const fields = isPino ? besidePinosOwn(given) : given;
    const { error } = fields;
    if (!(error instanceof Error)) return loose[level](fields, message);
    // pino prints an Error only under the name `err`, so that is where users redact its properties.
    const { name, code } = error as CodedError;
    return loose[level]({ ...fields, error: isPino ? { name, code } : error, err: error }, message);
  };
}

/**
 * `console` prints an error's message unescaped, wherever the error is nested, and that message may quote a peer. So this
 * checks the text that the fields would become, and gives that text, escaped, in place of fields that are not safe.
 */
function forTerminal(fields: LogFields): LogFields | string {
  const text = inspect(fields, { colors: false });
  const escaped = printableLines(text);
  return escaped === text ? fields : escaped;
}

/** `inspect()` indents the lines of a nested value, so none can pass for a log line. */
function printableLines(text: string): string {
  return text.split('\n').map(printable).join('\n');
}

/** NestJS's loggers disagree on what further arguments mean: a context, a stack, or another line. So they get one text. */
function asText({ error, ...fields }: LogFields, message: string): string {
  const shown =
    Object.keys(fields).length === 0
      ? ''
      : ` ${printableLines(inspect(fields, { breakLength: Infinity, compact: true }))}`;
  return message + shown + (error === undefined ? '' : `\n${errorText(error)}`);
}

function errorAsText(value: unknown): unknown {
  return value instanceof Error ? errorText(value) : value;
}

/** A line with two fields `hostname` would be filed under the host of another member. */
function besidePinosOwn(fields: LogFields): LogFields {
  const rename = (name: string): string =>
    PINO_FIELDS.includes(name) ? `networkdb.${name}` : name;
  return Object.fromEntries(Object.entries(fields).map(([name, value]) => [rename(name), value]));
}

const PINO_FIELDS = ['hostname', 'level', 'msg', 'pid', 'time'];

function mapValues(
  fields: LogFields,
  change: (value: unknown, name: string) => unknown,
): LogFields {
  return Object.fromEntries(
    Object.entries(fields).map(([name, value]) => [name, change(value, name)]),
  );
}

function printableValue(value: unknown): unknown {
  if (typeof value === 'string') return printable(value);
  // Loggers do not know an error of another realm, as under Jest, and pino writes to each error that it prints.
  if (Error.isError(value) && !(value instanceof Error && Object.isExtensible(value)))
    return withoutProperties(value);
  return Array.isArray(value) ? value.map(printableValue) : value;
}

/** JSON shows neither the message nor the stack of an Error. */
function plainError(value: unknown): unknown {
  if (!(value instanceof Error)) return value;
  const { name, message, code } = value as CodedError;
  return { name, message, code, stack: errorText(value) };
}
