/*
 * A reader skips two kinds of line without a checksum: comments, and lines that a crash has cut short. Damage must pass
 * for neither. The file would seem whole, and an entry that it has seen but lacks would count as deleted.
 *
 * The node never writes a control character, so a zeroed sector shows. A flipped bit turns a line feed into a control
 * character, `*`, `J` or an invalid byte, and so joins two lines. It turns `3` or `c` into `#`.
 *
 * A line that `shrink.ts` has struck out starts with `SPARE_MARK`, which damage is less likely to produce than a right
 * checksum. Releases before 3.0 wrote only `##`, so such a line counts as damage if it hides what they never struck out.
 */

/** Starts a line that readers skip, and that the next shrinking removes. */
export const SPARE_MARK = '##spare';

// oxlint-disable-next-line no-control-regex -- they are what it looks for
const CONTROL = /[\0-\x08\x0b\x0c\x0e-\x1f]/;
/** What is left of a line's list: its start, a comma between its items, or the time. Or of the word `cluster`. */
const CHECKED_TEXT = /[\da-f]{7} \[|\["|",(?:"|\d+[,\]]|true\]|false\])|"\]$|^#luster "/;
/** No line with a checksum is shorter. */
const SHORTEST_LINE = 16;
const JOINED_TO_NEXT = /[*J\ufffd](?:#\w+ )?[\da-f]{8} \[/;
const JOINED_TO_FORMER = /\][*J\ufffd](?:[\da-f#n]|$)/;
const NEVER_STRUCK = /^##(?:(?:ld|orgot|iped) [\da-f]{8} \[|uster ")/;
/** Where the list of an entry begins, behind its checksum. */
const LIST_START = 9;

/** Whether a line that starts with `#`, and with no word that the reader knows, hides a line that had a meaning. */
export function isDamagedComment(line: string): boolean {
  if (CONTROL.test(line)) return true;
  // What `shrink.ts` leaves behind its mark is the rest of any line.
  if (!/^##(?!#)/.test(line)) return CHECKED_TEXT.test(line);
  return JOINED_TO_NEXT.test(line) || NEVER_STRUCK.test(line);
}

/** The list of a line that only `##` marks as struck out. It is damage if no later line has its key. */
export function struckList(line: string): string | null {
  const isStruck = line.startsWith('##') && !line.startsWith(SPARE_MARK);
  return isStruck && line.startsWith('["', LIST_START) ? line.slice(LIST_START) : null;
}

/** Trims a line, and takes off a line feed that damage has turned into another character. The checksum still decides. */
export function trimmed(written: string): string {
  const line = written.trim();
  return line.at(-1) !== ']' && line.at(-2) === ']' && line.at(-1) !== '"'
    ? line.slice(0, -1)
    : line;
}

/** Whether a line is empty, or has too few blanks to have been another line. The node writes no line of blanks. */
export function isEmptyLine(written: string): boolean {
  return written.length < SHORTEST_LINE && written.trim() === '';
}

/** Whether an unreadable line can be the start of one line. */
export function canBeCut(line: string): boolean {
  return !CONTROL.test(line) && !JOINED_TO_FORMER.test(line);
}
