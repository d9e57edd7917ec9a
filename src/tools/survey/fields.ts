import type { AnswerLine } from '../../memberlist/index.ts';

/*
 * Reads the fields of an answer. A member may run another version or be faulty, so a field that is
 * missing or has another type gets a neutral value.
 */

type NameOf<Line> = Line extends unknown ? keyof Line : never;
type ValueOf<Line, Name> = Line extends unknown ? Line[Name & keyof Line] : never;

/** A line as it arrived: the names of its fields are known, but no value has been checked. */
export type Received<Line> = [Line] extends [AnswerLine]
  ? { readonly [Name in NameOf<Line>]?: unknown }
  : never;

/** The fields of a line that a reader takes. Those in `Maybe` are null where a member leaves them out. */
export type Read<Line, Sure extends NameOf<Line>, Maybe extends NameOf<Line> = never> = {
  readonly [Name in Sure | Maybe]:
    | NonNullable<ValueOf<Line, Name>>
    | (Name extends Maybe ? null : never);
};

/** Turns any value into a value of one type. */
export type Field<T> = (value: unknown) => T;

export const text: Field<string> = (value) =>
  typeof value === 'string' ? value.slice(0, MAX_LENGTH) : '';

export const number: Field<number> = (value) =>
  typeof value === 'number' && Number.isFinite(value) ? value : 0;

export const flag: Field<boolean> = (value) => value === true;

/** Keeps the absence of a field. */
export function optional<T>(field: Field<T>): Field<T | null> {
  return (value) => (value === undefined || value === null ? null : field(value));
}

export function listOf<T>(field: Field<T>): Field<readonly T[]> {
  return (value) => (Array.isArray(value) ? value.map((item) => field(item)) : []);
}

/** An object with any names. */
export function recordOf<T>(field: Field<T>): Field<Readonly<Record<string, T>>> {
  return (value) =>
    Object.fromEntries(Object.entries(objectOf(value)).map(([name, item]) => [name, field(item)]));
}

/** An object with the given fields. */
export function shape<T>(fields: { readonly [Name in keyof T]: Field<T[Name]> }): Field<T> {
  const readers = Object.entries<Field<unknown>>(fields);
  return (value) => {
    const given = objectOf(value);
    return Object.fromEntries(readers.map(([name, read]) => [name, read(given[name])])) as T;
  };
}

function objectOf(value: unknown): Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null ? (value as Record<string, unknown>) : {};
}

const MAX_LENGTH = 2_000;
