import { inspect } from 'node:util';

import { GossipError } from '../errors.ts';
import { printable } from '../text.ts';

/** What the application's code threw, as text of a limited length. */
export interface Thrown {
  /** Such as `TypeError`. */
  readonly name: string;
  readonly message: string;
  /** The stack's lines without the message, innermost call first. */
  readonly frames: readonly string[];
}

/** Reads any thrown value, also an error of another realm. Never throws. */
export function readThrown(error: unknown): Thrown {
  try {
    const { name, message, stack } = Object(error) as Record<string, unknown>;
    const text = typeof message === 'string' ? message : inspect(error);
    const hasStack = typeof stack === 'string';
    return {
      name: hasStack && typeof name === 'string' ? name.slice(0, MAX_LENGTH) : 'Error',
      message: text.slice(0, MAX_LENGTH),
      frames: hasStack ? framesOf(stack, text) : [],
    };
  } catch {
    return { name: 'Error', message: 'a value that cannot be read', frames: [] };
  }
}

/** Formats an error like its `stack`, with control characters escaped. */
export function stackText({ name, message, frames }: Thrown): string {
  return [`${name}: ${message}`, ...frames].map(printable).join('\n');
}

/** Copies only the name and the frames of an error whose message or properties may hold a secret. */
export function withMessage(error: unknown, message: string, name?: string): Error {
  const thrown = { ...readThrown(error), message, ...(name !== undefined && { name }) };
  return Object.defineProperties(new Error(message), {
    name: { value: thrown.name, writable: true, configurable: true },
    stack: { value: stackText(thrown), writable: true, configurable: true },
  });
}

/**
 * Returns an error as it may be logged. Codecs and schemas quote values, so if one of them caused the error, only the
 * field's path and the frames remain. Never throws.
 */
export function withoutValues(error: unknown): unknown {
  try {
    let link = error;
    for (let depth = 0; depth < MAX_CAUSES && link instanceof Error; depth += 1) {
      if (isCodecError(link)) {
        const { field } = link.fields;
        const subject = typeof field === 'string' ? `the field ${field}` : 'a value';
        return withMessage(
          link.cause instanceof Error ? link.cause : link,
          `the codec refused ${subject}`,
        );
      }
      link = link.cause;
    }
    return error;
  } catch {
    return error;
  }
}

/** The cause of a call that was refused as unreadable has the message of the other member's codec. */
function isCodecError(error: Error): error is GossipError {
  if (!(error instanceof GossipError)) return false;
  return error.code === 'ERR_TABLE_CODEC' || error.fields['reason'] === 'unreadable';
}

/** The message is cut off first, because a value that it quotes can look like a frame. */
function framesOf(stack: string, message: string): string[] {
  const start = message.includes('\n') ? stack.indexOf(message) : -1;
  return stack
    .slice(start < 0 ? 0 : start + message.length)
    .split('\n', MAX_LINES)
    .filter((line) => line.startsWith('    at '))
    .map((line) => line.slice(0, MAX_LENGTH));
}

const MAX_LENGTH = 1_000;
const MAX_LINES = 64;
const MAX_CAUSES = 8;
