import { hostname } from 'node:os';

/** The name of this machine; empty if a sandbox denies it. */
export function nodeHostname(): string {
  try {
    return hostname();
  } catch {
    return '';
  }
}
