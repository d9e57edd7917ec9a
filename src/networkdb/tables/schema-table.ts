import type { Table, WriteOptions } from './table.ts';

/** Any value. As a constraint, it makes the compiler keep the literal types that `Hint` has. */
type Hinted<Hint> = Hint | object | string | number | bigint | boolean | symbol | null | undefined;

type KeysOf<Union> = Union extends unknown ? keyof Union : never;

/**
 * A value `V` that is a schema's input without unknown fields, or else its output `T`.
 *
 * A plain `Input | T`, or an overload, would break the fakes and wrappers that pass a written value on as a `T`. They see
 * this type while `V` is open, and the compiler then ignores the branch with `any`, so for them it is a `T`.
 */
type Written<V, T, Input> = V &
  // eslint-disable-next-line @typescript-eslint/no-explicit-any -- see above
  ([V, KeysOf<V>] extends [Input, KeysOf<Input>] ? any : T);

/**
 * A table whose schema accepts other values than it returns, because it has defaults or transforms. A write is checked
 * as the schema's `Input`, and a read returns its output `T`.
 *
 * A write of a `T` compiles too, but throws `ERR_TABLE_CODEC` if the schema refuses it.
 */
export interface SchemaTable<T, Input> extends Table<T> {
  /** Like {@link Table.create}, with the schema's input. */
  create<V extends Hinted<Input | T>>(
    key: string,
    value: Written<V, T, Input>,
    options?: WriteOptions,
  ): void;
  /** Like {@link Table.update}, with the schema's input. */
  update<V extends Hinted<Input | T>>(
    key: string,
    value: Written<V, T, Input>,
    options?: WriteOptions,
  ): void;
  /** Like {@link Table.set}, with the schema's input. */
  set<V extends Hinted<Input | T>>(
    key: string,
    value: Written<V, T, Input>,
    options?: WriteOptions,
  ): void;
}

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
