import { readFileSync } from 'node:fs';
import { hostname } from 'node:os';

/** Linux's boot id, which the containers on one kernel share; empty on other systems, or if a sandbox denies it. */
export function nodeBootId(): string {
  try {
    return readFileSync('/proc/sys/kernel/random/boot_id', 'latin1').trim();
  } catch {
    return '';
  }
}

/** The name of this machine; empty if a sandbox denies it. */
export function nodeHostname(): string {
  try {
    return hostname();
  } catch {
    return '';
  }
}
