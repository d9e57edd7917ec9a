import { groupBy } from '../survey/index.ts';

/*
 * Lays out a directed graph in columns, so that calls go from left to right (a layered drawing, after Sugiyama).
 *
 * An edge that skips columns gets a lane in each, so it never crosses a box. Edges to one box share their lanes. The
 * result depends only on the graph and its order, so the map stands still while the figures change.
 */

/** The ends are places in the list of boxes. */
export interface Link {
  readonly from: number;
  readonly to: number;
}

export interface Layout {
  readonly height: number;
  /** The column of each box, and the height of its middle. */
  readonly boxes: readonly { readonly column: number; readonly y: number }[];
  /** For each link, its height in the columns between its ends, from left to right. */
  readonly lanes: readonly (readonly number[])[];
}

/** A box or a lane. */
interface Place {
  readonly column: number;
  readonly height: number;
  y: number;
  readonly left: Place[];
  readonly right: Place[];
}

/** Both include the gap to the next. */
const BOX_HEIGHT = 48;
const LANE_HEIGHT = 12;
const SWEEPS = 4;

export function layOut(boxCount: number, links: readonly Link[]): Layout {
  const boxes = columnsOf(boxCount, links).map((column) => placeIn(column, BOX_HEIGHT));
  const shared = new Map<string, Place>();
  const lanes = links.map(({ from, to }) => {
    const [first, last] = [boxes[from], boxes[to]] as [Place, Place];
    const [left, right] = first.column < last.column ? [first, last] : [last, first];
    const between: Place[] = [];
    for (let column = left.column + 1; column < right.column; column += 1) {
      const key = `${to} ${column}`;
      const lane = shared.getOrInsertComputed(key, () => placeIn(column, LANE_HEIGHT));
      between.push(lane);
    }
    if (from !== to) join([left, ...between, right]);
    return between;
  });
  const columns = [...groupBy([...boxes, ...shared.values()], ({ column }) => column)]
    .sort(([a], [b]) => a - b)
    .map(([, places]) => places);
  const height = Math.max(0, ...columns.map(heightOf));
  for (const places of columns) stack(places, height, ({ y }) => y);
  for (let sweep = 0; sweep < SWEEPS; sweep += 1) {
    for (const places of columns.toReversed()) stack(places, height, towards('right'));
    for (const places of columns) stack(places, height, towards('left'));
  }
  return {
    height,
    boxes: boxes.map(({ column, y }) => ({ column, y: Math.round(y) })),
    lanes: lanes.map((between) => between.map(({ y }) => Math.round(y))),
  };
}

/** Puts each box to the right of its callers. The link that closes a cycle points back. */
function columnsOf(boxCount: number, links: readonly Link[]): number[] {
  const calls = groupBy(links, ({ from }) => from);
  const called = new Set(links.flatMap(({ from, to }) => (from === to ? [] : to)));
  const seen = new Set<number>();
  const order: number[] = [];
  const visit = (box: number): void => {
    if (seen.has(box)) return;
    seen.add(box);
    for (const { to } of calls.get(box) ?? []) visit(to);
    order.unshift(box);
  };
  const all = Array.from({ length: boxCount }, (_, box) => box);
  for (const box of [...all.filter((one) => !called.has(one)), ...all]) visit(box);
  const columns = all.map(() => 0);
  const placed = new Set<number>();
  for (const box of order) {
    placed.add(box);
    for (const { to } of calls.get(box) ?? [])
      if (!placed.has(to)) columns[to] = Math.max(columns[to] ?? 0, (columns[box] ?? 0) + 1);
  }
  return columns;
}

/** Orders a column by the heights that its places want, and moves each as near to its own as the others allow. */
function stack(places: Place[], height: number, wanted: (place: Place) => number): void {
  for (const place of places) place.y = wanted(place);
  places.sort((a, b) => a.y - b.y);
  // Places that would overlap form a block, which lies at the mean of their wishes.
  const blocks: { top: number; places: Place[] }[] = [];
  for (const place of places) {
    let block = { top: place.y - place.height / 2, places: [place] };
    for (let above = blocks.at(-1); ; above = blocks.at(-1)) {
      block.top = Math.max(0, Math.min(block.top, height - heightOf(block.places)));
      if (above === undefined || above.top + heightOf(above.places) <= block.top) break;
      const merged = [...above.places, ...block.places];
      const pull = (block.top - heightOf(above.places) - above.top) * block.places.length;
      block = { top: above.top + pull / merged.length, places: merged };
      blocks.pop();
    }
    blocks.push(block);
  }
  for (const block of blocks) {
    let { top } = block;
    for (const place of block.places) {
      place.y = top + place.height / 2;
      top += place.height;
    }
  }
}

/** The mean height of a place's neighbours on one side. */
function towards(side: 'left' | 'right'): (place: Place) => number {
  return (place) => {
    const neighbours = place[side];
    if (neighbours.length === 0) return place.y;
    return neighbours.reduce((sum, { y }) => sum + y, 0) / neighbours.length;
  };
}

function join(path: readonly Place[]): void {
  for (const [at, place] of path.entries()) {
    const next = path[at + 1];
    if (next === undefined) return;
    place.right.push(next);
    next.left.push(place);
  }
}

function placeIn(column: number, height: number): Place {
  return { column, height, y: 0, left: [], right: [] };
}

function heightOf(places: readonly Place[]): number {
  return places.reduce((sum, { height }) => sum + height, 0);
}
