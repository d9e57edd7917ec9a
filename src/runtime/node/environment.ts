/** Returns an environment variable, trimmed, or null if it is unset or blank. */
export function nodeEnvironment(name: string): string | null {
  const text = process.env[name]?.trim() ?? '';
  return text === '' ? null : text;
}

/** Whether an environment variable is set, but to nothing. */
export function isBlankVariable(name: string): boolean {
  return process.env[name]?.trim() === '';
}

/** Like {@link nodeEnvironment}, without the quotes and the comment that `docker --env-file` leaves in a value. */
export function bareVariable(name: string): string | null {
  const text = (nodeEnvironment(name) ?? '').replace(/(^|\s)#.*/, '').trim();
  const bare = text.replace(/^(["'])(.*)\1$/, '$2').trim();
  return bare === '' ? null : bare;
}
