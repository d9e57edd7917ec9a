import type { PushPullNode } from '../../codec/index.ts';

/*
 * The 64-bit hash of a member's record, as two halves. It is part of the protocol: see docs/internals/protocol.md.
 * It is not cryptographic. A peer that could forge a collision could also forge the records.
 */

/** Each call returns this same object, which is safe because all use is synchronous. */
const hash = { hashA: 0, hashB: 0 };

export function hashOfName(name: string): Readonly<typeof hash> {
  hash.hashA = 1;
  hash.hashB = 2;
  for (let at = 0; at < name.length; at += 1) mix(name.charCodeAt(at));
  mix(name.length);
  return hash;
}

export function hashOfRecord(node: PushPullNode): Readonly<typeof hash> {
  hashOfName(node.name);
  mix(node.incarnation);
  mix(node.state === 'alive' ? 0 : 1);
  mix(node.port);
  mixBytes(node.address);
  mixBytes(node.metadata);
  mixBytes(node.versions);
  mixBytes(node.startId);
  return hash;
}

function mixBytes(bytes: Uint8Array): void {
  for (let at = 0; at < bytes.length; at += 1) mix(bytes[at] as number);
  mix(bytes.length);
}

function mix(value: number): void {
  const a = Math.imul(hash.hashA ^ value, 0x9e3779b1);
  const b = Math.imul(hash.hashB ^ value, 0x85ebca6b);
  hash.hashA = a ^ (a >>> 15);
  hash.hashB = b ^ (b >>> 13);
}
