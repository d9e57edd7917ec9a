import { json } from 'node:stream/consumers';
import { getHeapSnapshot } from 'node:v8';

/** V8's heap snapshot. `nodes` and `edges` are flat lists of records, whose fields `meta` names. */
interface Snapshot {
  readonly snapshot: {
    readonly meta: Record<'node_fields' | 'edge_fields', string[]> &
      Record<'node_types' | 'edge_types', [string[]]>;
  };
  readonly nodes: number[];
  readonly edges: number[];
  readonly strings: string[];
}

interface HeapObject {
  readonly type: string;
  /** The class of an object, or the text of a flat string. */
  readonly name: string;
  readonly edges: { readonly name: string; readonly to: HeapObject }[];
}

/**
 * Finds the live maps and sets with a matching text among their keys or values, private ones too.
 *
 * @returns the fields and variables that hold them, as `Class.field`, sorted
 */
export async function fieldsKeyedBy(pattern: RegExp): Promise<string[]> {
  const isKeyed = (object: HeapObject): boolean =>
    object.type === 'object' &&
    (object.name === 'Map' || object.name === 'Set') &&
    follow(object, 'table')?.edges.some(({ to }) => pattern.test(textOf(to))) === true;
  const objects = objectsOf((await json(getHeapSnapshot())) as Snapshot);
  const keyed = new Set(objects.filter(isKeyed));
  const fields = objects.flatMap((holder) =>
    holder.edges.filter(({ to }) => keyed.has(to)).map(({ name }) => `${holder.name}.${name}`),
  );
  return [...new Set(fields)].sort();
}

function follow({ edges }: HeapObject, name: string): HeapObject | undefined {
  return edges.find((edge) => edge.name === name)?.to;
}

/** Hashing a concatenated key flattens it, which leaves its whole text in the first part. */
function textOf(object: HeapObject | undefined): string {
  if (object?.type === 'concatenated string') return textOf(follow(object, 'first'));
  if (object?.type === 'sliced string') return textOf(follow(object, 'parent'));
  return object?.type === 'string' ? object.name : '';
}

function objectsOf({ snapshot: { meta }, nodes, edges, strings }: Snapshot): HeapObject[] {
  const [nodeSize, edgeSize] = [meta.node_fields.length, meta.edge_fields.length];
  const ofNode = (at: number, field: string): number =>
    nodes[at * nodeSize + meta.node_fields.indexOf(field)]!;
  const ofEdge = (at: number, field: string): number =>
    edges[at * edgeSize + meta.edge_fields.indexOf(field)]!;
  const objects = Array.from({ length: nodes.length / nodeSize }, (_, at): HeapObject => {
    const type = meta.node_types[0][ofNode(at, 'type')]!;
    return { type, name: strings[ofNode(at, 'name')]!, edges: [] };
  });
  let edge = 0;
  for (const [at, object] of objects.entries()) {
    for (const end = edge + ofNode(at, 'edge_count'); edge < end; edge += 1) {
      const type = meta.edge_types[0][ofEdge(edge, 'type')];
      const isIndexed = type === 'element' || type === 'hidden';
      const name = isIndexed ? '[]' : strings[ofEdge(edge, 'name_or_index')]!;
      object.edges.push({ name, to: objects[ofEdge(edge, 'to_node') / nodeSize]! });
    }
  }
  return objects;
}
