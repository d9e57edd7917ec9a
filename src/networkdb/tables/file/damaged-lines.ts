/*
 * A reader skips two kinds of line without a checksum: comments, and lines that a crash has cut short. Damage must pass
 * for neither. The file would seem whole, and an entry that it has seen but lacks would count as deleted.
 *
 * The node never writes a control character, so a zeroed sector shows. A flipped bit turns a line feed into a control
 * character, `*`, `J` or an invalid byte, and so joins two lines. It turns `3` or `c` into `#`.
 */

// oxlint-disable-next-line no-control-regex -- they are what it looks for
const CONTROL = /[\0-\x08\x0b\x0c\x0e-\x1f]/;
/** What is left of a line's list: its start, a comma between its items, or the time. Or of the word `cluster`. */
const CHECKED_TEXT = /[\da-f]{7} \[|\["|",(?:"|\d+[,\]]|true\]|false\])|"\]$|^#luster "/;
/** No line with a checksum is shorter. */
const SHORTEST_LINE = 16;
const JOINED_TO_NEXT = /[*J\ufffd](?:#\w+ )?[\da-f]{8} \[/;
const JOINED_TO_FORMER = /\][*J\ufffd](?:[\da-f#n]|$)/;

/** Whether a line that starts with `#`, and with no word that the reader knows, hides a line that had a meaning. */
export function isDamagedComment(line: string): boolean {
  // What `shrink.ts` leaves behind `##` is the rest of any line.
  return CONTROL.test(line) || (line.startsWith('##') ? JOINED_TO_NEXT : CHECKED_TEXT).test(line);
}

/** Whether a line is empty, or has too few blanks to have been another line. The node writes no line of blanks. */
export function isEmptyLine(written: string): boolean {
  return written.length < SHORTEST_LINE && written.trim() === '';
}

/** Whether an unreadable line can be the start of one line. */
export function canBeCut(line: string): boolean {
  return !CONTROL.test(line) && !JOINED_TO_FORMER.test(line);
}
