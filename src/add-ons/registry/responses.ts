/* Recognises the HTTP responses of any client, for health checks and `run()`. */

/** An object of the program, of any shape. */
export type Fields = Readonly<Record<string, unknown>>;

/** Detects a response by `json()`, `pipe()` or the fields of axios, so that a database row is not mistaken for one. */
export function isResponse(it: Fields): boolean {
  if (!('headers' in it) || typeof (it['statusCode'] ?? it['status']) !== 'number') return false;
  const isOfAxios = 'config' in it && 'statusText' in it;
  return (
    isOfAxios || hasMethod(it, 'json') || hasMethod(it, 'pipe') || hasMethod(it['body'], 'pipe')
  );
}

/** Whether any value has a method of that name. */
export function hasMethod(value: unknown, name: string): boolean {
  return typeof fieldsOf(value)[name] === 'function';
}

/** Any value as an object. */
export function fieldsOf(value: unknown): Fields {
  return Object(value) as Fields;
}
