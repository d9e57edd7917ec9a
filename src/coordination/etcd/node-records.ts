/*
 * Node records in etcd: versioned JSON, kept until removed. test/golden/ has a sample of each version.
 */

/** One node as it is recorded. */
export interface NodeRecord {
  readonly role: 'member';
  /** `host:port`, `[v6]:port`. */
  readonly address: string;
  /** When it last started, in milliseconds since 1970. */
  readonly since: number;
}

export function encodeNode(record: NodeRecord): string {
  return JSON.stringify({ version: VERSION, ...record });
}

/** Returns null unless the text is a valid record of this version. */
export function decodeNode(text: string): NodeRecord | null {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch {
    return null;
  }
  if (typeof value !== 'object' || value === null) return null;
  const { version, role, address, since } = value as Record<string, unknown>;
  if (version !== VERSION || role !== 'member') return null;
  if (typeof address !== 'string' || typeof since !== 'number') return null;
  return { role, address, since };
}

const VERSION = 1;
