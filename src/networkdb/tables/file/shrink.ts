import type { EditedFile } from '../../../runtime/index.ts';
import { SPARE_MARK } from './damaged-lines.ts';
import { LineBuffer } from './long-lines.ts';

/*
 * Removes lines from a file without using any free space, for a volume that is full. The lines that stay move towards
 * the start, and then the end is cut off:
 *
 *   before     A x x B x C        x is a line that can go
 *   one move   A B # B x C        B is copied into the gap, and the disk is synced
 *   the next   A B C # x C        only now may the first B be overwritten
 *   cut        A B C
 *
 * A move never touches its own source, so every line that stays is whole somewhere at every moment. Readers of the
 * file must accept a line twice. Each move ends with a mark, which turns the rest of the line that it cut into a comment.
 *
 * A file system that copies on write, such as ZFS or Btrfs, needs free space even for these moves.
 */

/** A line with its line feed, as offsets in the file. */
export interface Span {
  readonly start: number;
  readonly end: number;
}

/** What to do with the lines of a file. Both lists are in the order of the file. */
export interface Sorting {
  readonly kept: readonly Span[];
  /**
   * The lines to turn into comments before any line moves. A crash could otherwise leave such a line without the line
   * that replaces it, and an old value would return.
   */
  readonly struck: readonly Span[];
}

interface Move {
  readonly to: number;
  readonly sources: { start: number; end: number }[];
  bytes: number;
}

const PIECE_BYTES = 1_048_576;
/**
 * Limits the moves into a gap that is smaller than `PIECE_BYTES`, because each move waits for the disk. After this
 * many, the gap stays in the file, and shrinking starts over behind it.
 */
const MAX_SMALL_MOVES = 256;
const LINE_FEED = 0x0a;
const MARK = new TextEncoder().encode(SPARE_MARK);

/**
 * Yields the lines of a file, piece by piece. A last line without a line feed ends one byte after the file.
 * The text of a long line that is damaged is cut.
 */
export async function* spansOf(
  file: EditedFile,
): AsyncGenerator<(Span & { readonly text: string })[], void> {
  const [buffer, decoder] = [new Uint8Array(PIECE_BYTES), new TextDecoder()];
  const line = new LineBuffer();
  let [at, start] = [0, 0];
  const readAgain = async (end: number): Promise<string> => {
    const bytes = new Uint8Array(end - start);
    return new TextDecoder().decode(bytes.subarray(0, await file.read(start, bytes)));
  };
  for (;;) {
    const piece = buffer.subarray(0, await file.read(at, buffer));
    if (piece.length === 0) break;
    const lines = [];
    for (let from = 0; from < piece.length;) {
      const feed = piece.indexOf(LINE_FEED, from);
      const to = feed < 0 ? piece.length : feed + 1;
      line.add(decoder.decode(piece.subarray(from, feed < 0 ? to : feed), { stream: feed < 0 }));
      from = to;
      if (feed < 0) break;
      const text = line.end() ?? (await readAgain(at + feed));
      lines.push({ start, end: at + to, text: `${text}\n` });
      start = at + to;
    }
    at += piece.length;
    yield lines;
  }
  if (start < at) yield [{ start, end: at + 1, text: line.end() ?? (await readAgain(at)) }];
}

/**
 * Shrinks a file to its kept lines, or nearly: a line stays where it is if the gap before it is smaller than itself.
 *
 * @param confirm - runs before each write, and throws to stop. The file is then larger than it could be, but whole
 */
export async function shrink(
  file: EditedFile,
  { kept, struck }: Sorting,
  confirm: () => Promise<void>,
): Promise<void> {
  const { moves, size } = plan(kept);
  if (size >= file.size) return;
  await strike(file, struck, confirm);
  for (const { to, sources, bytes } of moves) {
    // Fill the buffer with line feeds, because the file's last line may lack its own.
    const buffer = new Uint8Array(bytes + MARK.length).fill(LINE_FEED);
    let filled = 0;
    for (const { start, end } of sources)
      await file.read(start, buffer.subarray(filled, (filled += end - start)));
    buffer.set(MARK, bytes);
    await confirm();
    await file.write(to, buffer);
    await file.sync();
  }
  await confirm();
  await file.truncate(size);
  await file.sync();
}

function plan(kept: readonly Span[]): { moves: readonly Move[]; size: number } {
  let moves: Move[] = [];
  let [size, smallMoves] = [0, 0];
  for (const { start, end } of kept) {
    const bytes = end - start;
    // The line feed at the end of the gap must survive, or the mark would spoil the line after it.
    const needed = size + bytes + MARK.length + 1;
    let move = moves.at(-1);
    if (move === undefined || move.bytes >= PIECE_BYTES || needed > (move.sources[0]?.start ?? 0)) {
      if (start - size < PIECE_BYTES) smallMoves += 1;
      if (needed > start || smallMoves > MAX_SMALL_MOVES) {
        // The file cannot end before this line, so earlier moves would gain nothing.
        [moves, size, smallMoves] = [[], end, 0];
        continue;
      }
      moves.push((move = { to: size, sources: [], bytes: 0 }));
    }
    const last = move.sources.at(-1);
    if (last?.end === start) last.end = end;
    else move.sources.push({ start, end });
    move.bytes += bytes;
    size += bytes;
  }
  return { moves, size };
}

/** Turns lines into comments by writing the mark over the start of each. All other bytes are written back as they were. */
async function strike(
  file: EditedFile,
  lines: readonly Span[],
  confirm: () => Promise<void>,
): Promise<void> {
  const buffer = new Uint8Array(PIECE_BYTES + MARK.length);
  for (let next = 0; next < lines.length;) {
    const at = (lines[next] as Span).start;
    const length = await file.read(at, buffer);
    for (; (lines[next]?.start ?? Infinity) < at + PIECE_BYTES; next += 1) {
      const { start, end } = lines[next] as Span;
      // A line that was cut short may have no room for all of it.
      buffer.set(MARK.subarray(0, Math.max(2, end - start - 1)), start - at);
    }
    await confirm();
    await file.write(at, buffer.subarray(0, length));
  }
  await file.sync();
}
