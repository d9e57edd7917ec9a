/** Returns an environment variable, trimmed, or null if it is unset or blank. */
export function nodeEnvironment(name: string): string | null {
  const text = process.env[name]?.trim() ?? '';
  return text === '' ? null : text;
}
