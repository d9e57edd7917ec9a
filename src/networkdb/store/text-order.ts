/*
 * The order of names. All nodes must agree on it, and Go compares strings as UTF-8 bytes,
 * so we do too. JavaScript compares UTF-16 units, which differs exactly where surrogates meet
 * U+E000 to U+FFFF.
 */

/** Compares well-formed texts as their UTF-8 bytes would compare: negative, zero or positive. */
export function compareText(a: string, b: string): number {
  if (a === b) return 0;
  const at = commonLength(a, b);
  return rankAt(a, at) - rankAt(b, at);
}

const FROM_SURROGATES_ON = /[\ud800-\uffff]/;

/** Whether `<`, which is faster than {@link compareText}, agrees with it between this text and any other. */
export function comparesNatively(text: string): boolean {
  return !FROM_SURROGATES_ON.test(text);
}

/** How many UTF-16 units two texts share at their start. */
export function commonLength(a: string, b: string): number {
  const end = Math.min(a.length, b.length);
  let at = 0;
  while (at < end && a.charCodeAt(at) === b.charCodeAt(at)) at += 1;
  return at;
}

/** Returns a new array of the strings in UTF-8 byte order. */
export function sortedTexts<Text extends string>(texts: Iterable<Text>): Text[] {
  const all = [...texts];
  return all.every(comparesNatively) ? all.sort() : all.sort(compareText);
}

/**
 * The rank of a text's UTF-16 unit in UTF-8 byte order, which puts surrogates last. It is 0 after the end of the text.
 */
export function rankAt(text: string, at: number): number {
  const unit = at < text.length ? text.charCodeAt(at) : -1;
  return unit >= 0xd800 && unit < 0xe000 ? unit + 0x10000 : unit + 1;
}
