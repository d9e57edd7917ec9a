import { checkFields, StateError, withTextHint } from '../runtime/index.ts';

/*
 * Checks the arguments of the table API. Every check throws a StateError with `ERR_ARGUMENT_INVALID`.
 */

/**
 * A rule for an argument: a test, and the words that follow "must be" in the error if a value fails the test. `hint`
 * returns more words for that error, which say what is wrong with this particular value.
 */
export type Rule = readonly [
  passes: (value: unknown) => boolean,
  expected: string,
  hint?: (value: unknown) => string,
];

export const ANY: Rule = [() => true, 'anything'];
export const TEXT: Rule = [(value) => typeof value === 'string', 'text'];
export const FLAG: Rule = [(value) => typeof value === 'boolean', 'true or false'];
export const FUNCTION: Rule = [(value) => typeof value === 'function', 'a function'];
export const OBJECT: Rule = [(value) => typeof value === 'object' && value !== null, 'an object'];
const [isCodec, CODEC_TEXT] = withMethods('encode', 'decode');
export const CODEC: Rule = [isCodec, CODEC_TEXT, () => ', such as json() or json(schema)'];

export function integer(least: number, most: number = Infinity): Rule {
  return [
    (value) => Number.isSafeInteger(value) && Number(value) >= least && Number(value) <= most,
    most === Infinity ? `an integer of ${least} or more` : `an integer from ${least} to ${most}`,
  ];
}

export function either(one: string, other: string): Rule {
  return [(value) => value === one || value === other, `'${one}' or '${other}'`];
}

export function withMethods(...names: string[]): Rule {
  return [
    (value) =>
      names.every(
        (name) => typeof (value as Record<string, unknown> | null)?.[name] === 'function',
      ),
    `an object with the functions ${names.join(', ')}`,
  ];
}

type Fields = Readonly<Record<string, unknown>>;

/**
 * Throws unless the value passes the rule.
 *
 * @param call - the name of the call, for the message
 * @param fields - the error's fields, which are public API; by default the invalid value under its name
 */
export function checkArgument(
  call: string,
  name: string,
  value: unknown,
  rule: Rule,
  fields?: Fields,
): void {
  const [passes, expected, hint] = rule;
  if (passes(value)) return;
  const text = `${call}: ${name} must be ${withTextHint(expected, value)}${hint?.(value) ?? ''}`;
  throw new StateError('ERR_ARGUMENT_INVALID', text, fields ?? { [name]: value });
}

/**
 * Throws if an option has no rule, or if it is defined and fails its rule. Passing `false` in place of the options
 * counts as passing none.
 */
export function checkOptions(
  call: string,
  options: unknown,
  rules: Record<string, Rule>,
  fields?: Fields,
): void {
  if (options === null) checkArgument(call, 'options', options, OBJECT, fields);
  const names = Object.keys(rules);
  checkFields(call, options as object, names);
  for (const name of names) {
    const value = (options as Record<string, unknown>)[name];
    if (value !== undefined) checkArgument(call, name, value, rules[name] as Rule, fields);
  }
}
