/* Values and messages are a short label padded with dots, so that a history can name them without holding them. */

/** A text of at least `length` characters. The label must have no dot. */
export function padded(label: string, length: number): string {
  return label.padEnd(length, '.');
}

/** The label and the length of a text from {@link padded}. A damaged text gets a label that nobody wrote. */
export function labelOf(text: string): string {
  const at = text.indexOf('.');
  if (at < 0) return text;
  const label = text.slice(0, at);
  return text === padded(label, text.length) ? `${label} (${text.length})` : `${label} (damaged)`;
}
