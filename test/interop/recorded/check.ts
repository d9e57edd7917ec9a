import { inspect, isDeepStrictEqual } from 'node:util';

import { readVectors } from '../../../testkit/peers/vectors.ts';

/*
 * Compares recorded vectors with our code. Each vector gives one outcome. Failed checks are collected
 * instead of thrown, so that one run shows them all.
 */

/** The vector format of most recordings. */
export interface Vector {
  readonly name: string;
  readonly fields: Readonly<Record<string, unknown>>;
  readonly hex: string | null;
  readonly decodeOnly?: boolean;
  /** The output of older versions. */
  readonly alternatives?: readonly { readonly hex?: string }[];
}

/** The result for one vector. `problems` is empty if every check matched. */
export interface Outcome {
  readonly name: string;
  readonly problems: readonly string[];
}

/** The checks of one vector. */
export class Comparison {
  readonly problems: string[] = [];

  /** Checks that our output equals the recording. */
  equal(what: string, make: () => unknown, recorded: unknown): void {
    let made: unknown;
    try {
      made = make();
    } catch (error) {
      this.problems.push(`${what}: ${String(error)}`);
      return;
    }
    if (isDeepStrictEqual(made, recorded)) return;
    this.problems.push(`${what}: ${shown(made)} instead of ${shown(recorded)}`);
  }

  /** Checks that our code throws a CodecError or CryptoError. */
  refused(what: string, run: () => unknown): void {
    try {
      const made = run();
      this.problems.push(`${what}: ${shown(made)} instead of a refusal`);
    } catch (error) {
      const name = error instanceof Error ? error.name : '';
      if (/^(Codec|Crypto)Error$/.test(name)) return;
      this.problems.push(`${what}: refused with ${String(error)}`);
    }
  }
}

/** Runs the checks of one vector. */
export function compare(name: string, check: (comparison: Comparison) => void): Outcome {
  const comparison = new Comparison();
  try {
    check(comparison);
  } catch (error) {
    comparison.problems.push(`the check itself failed: ${String(error)}`);
  }
  return { name, problems: comparison.problems };
}

export function vectorsOf(file: string): readonly Vector[] {
  return readVectors<{ vectors: readonly Vector[] }>(file).vectors;
}

/** `{ $hex }`, plain hexadecimal text or null as bytes; null stays null. */
export function bytesOrNull(value: unknown): Uint8Array | null {
  if (value === null || value === undefined) return null;
  const hex = typeof value === 'string' ? value : (value as { $hex: string }).$hex;
  return new Uint8Array(Buffer.from(hex, 'hex'));
}

/** Like `bytesOrNull`, but null gives an empty array. */
export function bytesOf(value: unknown): Uint8Array {
  return bytesOrNull(value) ?? new Uint8Array(0);
}

export function hexOf(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('hex');
}

function shown(value: unknown): string {
  const text = inspect(value, { breakLength: Infinity, depth: 4 });
  return text.length > 160 ? `${text.slice(0, 160)}…` : text;
}
