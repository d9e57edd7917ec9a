import type { Table, WriteOptions } from './table.ts';

// The writes of `Table` come last, because mocks and `Parameters<>` take the last overload. The first ones take a `T`
// too, so that a plain `Table<T>` can stand in for this type.
/**
 * A table whose schema accepts other values than it returns, because it has defaults or transforms. A write is checked
 * as the schema's `Input`, and a read returns its output `T`.
 *
 * A write of a `T` compiles too, but throws `ERR_TABLE_CODEC` if the schema refuses it.
 */
export type SchemaTable<T, Input> = {
  /** Like {@link Table.create}, with the schema's input. */
  create(key: string, value: Input | T, options?: WriteOptions): void;
  /** Like {@link Table.update}, with the schema's input. */
  update(key: string, value: Input | T, options?: WriteOptions): void;
  /** Like {@link Table.set}, with the schema's input. */
  set(key: string, value: Input | T, options?: WriteOptions): void;
} & Table<T>;

/**
 * `string` if a schema's input adds something to its output, and otherwise `never`, so that the compiler takes the next
 * overload. An input of `unknown` says nothing, and would turn off the check of every write. The condition is on the
 * name, because on the codec it would keep `json()` from inferring its type from the table's.
 */
export type NameIfInputDiffers<T, Input> = unknown extends Input
  ? never
  : [Input] extends [T]
    ? never
    : string;
