import { printable } from './text.ts';

/** Named values that belong to a log line. Never keys, payloads or plaintext. */
export type LogFields = Readonly<Record<string, unknown>>;

/**
 * Receives log lines. Fields come before the message, so pino and similar loggers need no adapter.
 *
 * Nothing is logged unless you supply a logger.
 */
export interface Logger {
  debug(fields: LogFields, message: string): void;
  info(fields: LogFields, message: string): void;
  warn(fields: LogFields, message: string): void;
  error(fields: LogFields, message: string): void;
}

const ignore = (): void => undefined;

/** Drops every line; the default. */
export const silentLogger: Logger = { debug: ignore, info: ignore, warn: ignore, error: ignore };

/**
 * Wraps a logger and swallows its exceptions, so that logging cannot break anything. It escapes control
 * characters in messages and fields, because they contain names chosen by other members.
 */
export function forgivingLogger(logger: Logger): Logger {
  const at = (level: keyof Logger) => (fields: LogFields, message: string) => {
    try {
      logger[level](printableFields(fields), printable(message));
    } catch {
      // There is nowhere to report a failing logger.
    }
  };
  return { debug: at('debug'), info: at('info'), warn: at('warn'), error: at('error') };
}

function printableFields(fields: LogFields): LogFields {
  const shown = Object.entries(fields).map(([name, value]) => [name, printableValue(value)]);
  return Object.fromEntries(shown) as LogFields;
}

function printableValue(value: unknown): unknown {
  if (typeof value === 'string') return printable(value);
  return Array.isArray(value) ? value.map(printableValue) : value;
}
