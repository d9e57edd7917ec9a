import { BATCH_TABLE } from '../../../networkdb/index.ts';

/** Whether a line of an answer is about the records of batches. A member of 3.0 takes those for a table. */
export function isOfRecords({ table }: { readonly table?: unknown }): boolean {
  return table === BATCH_TABLE;
}
