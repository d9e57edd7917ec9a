import { refusePromise, StateError } from '../../../runtime/index.ts';

/*
 * Validates JSON values with the user's validation library, through its `parse` method or Standard
 * Schema (https://standardschema.dev).
 */

/**
 * A validator: a function that returns the value or throws, an object with such a `parse` method, or
 * a synchronous Standard Schema.
 */
export type Schema<T> =
  | ((value: unknown) => T)
  | { parse(value: unknown): T }
  | {
      readonly '~standard': {
        validate(
          value: unknown,
        ):
          | { readonly value: T; readonly issues?: undefined }
          | { readonly issues: readonly unknown[] }
          | PromiseLike<unknown>;
      };
    };

/**
 * Converts a schema to a function that throws on invalid values.
 *
 * @throws StateError `ERR_ARGUMENT_INVALID` if the schema has an unsupported form
 */
export function checkOf<T>(schema: Schema<T>): (value: unknown) => T {
  const given = (schema as unknown as Partial<StandardSchema<T> & { parse: unknown }> | null) ?? {};
  const standard = given['~standard'];
  const parse =
    typeof given.parse === 'function'
      ? (value: unknown) =>
          refusePromise('a schema', (schema as { parse(value: unknown): T }).parse(value))
      : null;
  if (standard !== undefined) return (value) => standardResult<T>(standard, value, parse);
  if (parse !== null) return parse;
  if (typeof schema === 'function') return (value) => refusePromise('a schema', schema(value));
  const text = 'a schema must be a function, an object with a parse method, or a Standard Schema';
  throw new StateError('ERR_ARGUMENT_INVALID', text);
}

type StandardSchema<T> = Extract<Schema<T>, { readonly '~standard': unknown }>;

function standardResult<T>(
  standard: StandardSchema<T>['~standard'],
  value: unknown,
  parse: ((value: unknown) => T) | null,
): T {
  const result = standard.validate(value);
  if ('then' in result) {
    result.then(undefined, () => undefined);
    // zod also answers with a promise if a transform throws. Its `parse` throws that error itself.
    parse?.(value);
    throw new StateError('ERR_TABLE_CODEC', 'the schema of a table must be synchronous');
  }
  if (result.issues === undefined) return result.value;
  throw new StateError('ERR_TABLE_CODEC', 'the value does not match the schema', {
    issues: result.issues,
  });
}
