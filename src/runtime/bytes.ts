/** Whether a value is a `Uint8Array` or a `Buffer`. Under jsdom, or from a `vm` context, those fail `instanceof`. */
export function isBytes(value: unknown): value is Uint8Array {
  if (value instanceof Uint8Array) return true;
  return ArrayBuffer.isView(value) && Reflect.get(value, Symbol.toStringTag) === 'Uint8Array';
}
