import { StateError, Validator } from '../../runtime/index.ts';

export const DEFAULT_TTL_MS = 15_000;
export const MIN_TTL_MS = 2_000;

/** @throws StateError with `ERR_ARGUMENT_INVALID` */
export function checkName(argument: string, value: unknown, hint = ''): asserts value is string {
  if (typeof value === 'string' && value !== '' && value.isWellFormed()) return;
  const text = `${argument} must be a non-empty string${hint}`;
  throw new StateError('ERR_ARGUMENT_INVALID', text, { argument, value });
}

/** @throws ConfigError */
export function checkDuration(path: string, value: number, min: number): void {
  const validator = new Validator();
  const isDuration = validator.duration(path, value);
  if (isDuration) validator.check(value >= min, path, value, `${min} or more`);
  validator.throwIfAny();
}
