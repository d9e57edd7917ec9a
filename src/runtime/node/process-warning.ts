/** Prints a warning the way Node prints its own. `process.on('warning')` hears it, and `--no-warnings` hides it. */
export function emitProcessWarning(code: string, message: string): void {
  process.emitWarning(message, { type: 'NetworkDBWarning', code });
}
