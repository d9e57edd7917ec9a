import { refusePromise, StateError } from '../../../runtime/index.ts';
import { fieldOfIssues } from './field-path.ts';

/*
 * Validates JSON values with the user's validation library: through Standard Schema (https://standardschema.dev), a
 * `parse` method, or the forms of Yup and Ajv.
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
export function checkOf<T>(schema: Schema<T> | YupSchema<T>): (value: unknown) => T {
  const given =
    (schema as unknown as Partial<StandardSchema<T> & YupSchema<T> & { parse: unknown }> | null) ??
    {};
  const standard = given['~standard'];
  const parse =
    typeof given.parse === 'function'
      ? (value: unknown) =>
          refusePromise('a schema', (schema as { parse(value: unknown): T }).parse(value))
      : null;
  // Use Yup's `validateSync()`, because its Standard Schema interface always returns a promise.
  const isYup = typeof given.validateSync === 'function' && '__isYupSchema__' in given;
  if (isYup && hasAsyncTest(given)) return refuseAsync;
  if (isYup)
    return (value) => refusePromise('a schema', (schema as YupSchema<T>).validateSync(value));
  if (standard !== undefined) return (value) => standardResult<T>(standard, value, parse);
  if (parse !== null) return parse;
  if (typeof schema === 'function') return (value) => functionResult(schema, value);
  const text =
    'a schema must be a function, an object with a parse method, a Standard Schema, or one of Yup';
  throw new StateError('ERR_ARGUMENT_INVALID', text);
}

interface YupSchema<T> {
  validateSync(value: unknown): T;
}

interface YupParts {
  readonly tests?: readonly { readonly OPTIONS?: { readonly test?: unknown } }[];
  readonly fields?: object;
  readonly innerType?: object;
}

/**
 * Whether a Yup schema has an asynchronous test. `validateSync()` would start such a test and drop its promise, whose
 * rejection ends the process. This finds the tests of objects and arrays. It cannot see one in `lazy()`, `when()` or a
 * tuple, or a plain function that returns a promise.
 */
function hasAsyncTest(schema: unknown): boolean {
  const { tests = [], fields = {}, innerType } = Object(schema) as YupParts;
  return (
    tests.some(({ OPTIONS }) => OPTIONS?.test?.constructor.name === 'AsyncFunction') ||
    Object.values(fields).some(hasAsyncTest) ||
    (innerType !== undefined && hasAsyncTest(innerType))
  );
}

function refuseAsync(): never {
  throw new StateError('ERR_TABLE_CODEC', 'the schema of a table must be synchronous');
}

/**
 * Runs a schema that is a function. Such a function normally returns the checked value, which may itself be a boolean.
 * Ajv's validators instead return whether the value is valid, and are recognised by their property `errors`. That
 * property is read after the call, because Ajv's standalone code sets it only then.
 */
function functionResult<T>(schema: (value: unknown) => T, value: unknown): T {
  const result = refusePromise('a schema', schema(value));
  const { errors } = schema as { readonly errors?: unknown };
  if (typeof result !== 'boolean' || (errors !== null && !Array.isArray(errors))) return result;
  if (result) return value as T;
  throw mismatch(errors ?? []);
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
    // zod also returns a promise if a transform throws. Call its `parse`, which throws that error, so that the schema
    // is not wrongly reported as asynchronous.
    parse?.(value);
    return refuseAsync();
  }
  if (result.issues === undefined) return result.value;
  throw mismatch(result.issues);
}

/**
 * Creates the error for a value that fails its schema. The issues' own messages can quote the value, so they are left
 * out of the error's message.
 */
function mismatch(issues: readonly unknown[]): StateError {
  const field = fieldOfIssues(issues);
  const text = 'the value does not match the schema';
  if (field === undefined) return new StateError('ERR_TABLE_CODEC', text, { issues });
  return new StateError('ERR_TABLE_CODEC', `${text} in the field ${field}`, { issues, field });
}
