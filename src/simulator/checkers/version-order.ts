import type { Version } from './facts.ts';

/**
 * The checkers' own implementation of the write order: later time, then greater owner by UTF-8 bytes,
 * then live over deleted, then greater value.
 */
export function compareVersions(a: Version, b: Version): number {
  return (
    a.time - b.time ||
    compareBytes(encoder.encode(a.owner), encoder.encode(b.owner)) ||
    Number(b.isDeleted) - Number(a.isDeleted) ||
    compareBytes(a.value, b.value)
  );
}

/** Compares bytes lexicographically; a prefix sorts first. */
export function compareBytes(a: Uint8Array, b: Uint8Array): number {
  const length = Math.min(a.length, b.length);
  for (let i = 0; i < length; i += 1) {
    const difference = (a[i] as number) - (b[i] as number);
    if (difference !== 0) return difference;
  }
  return a.length - b.length;
}

const encoder = new TextEncoder();
