import type { UsageWarner } from '../host/unknown-options.ts';
import { withoutKeys } from '../key-text.ts';

/** Prints a warning the way Node prints its own. `process.on('warning')` hears it, and `--no-warnings` hides it. */
export function emitProcessWarning(code: string, message: string, detail?: string): void {
  process.emitWarning(withoutKeys(message), {
    type: 'NetworkDBWarning',
    code,
    ...(detail !== undefined && { detail: withoutKeys(detail) }),
  });
}

/** For calls that have no node to raise a warning on. */
export const processWarner: UsageWarner = {
  usage: (message) => emitProcessWarning('WARN_USAGE', message),
};
