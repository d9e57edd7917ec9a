/*
 * Finds the field that a validator has rejected, as a path such as `items.0.price`. Each validation library reports the
 * field in a different form.
 */

type Loose = Readonly<Record<string, unknown>>;

/** The field of the first issue that a Standard Schema, zod, Joi or Ajv lists. Undefined for the value as a whole. */
export function fieldOfIssues(issues: unknown): string | undefined {
  const issue = Object(Array.isArray(issues) ? issues[0] : null) as Loose;
  const { path } = issue;
  const steps = Array.isArray(path)
    ? path.map((step: unknown) => (Object(step) as Loose)['key'] ?? step)
    : ajvPath(issue);
  return fieldOfPath(steps) ?? alternativesOf(issue).map(fieldOfIssues).find(Boolean);
}

/** The issues of each alternative of a union, as zod 4, zod 3 and Valibot list them. */
function alternativesOf({ errors, unionErrors, issues }: Loose): unknown[] {
  if (Array.isArray(errors)) return errors;
  if (Array.isArray(unionErrors)) return unionErrors.map((error: Loose) => error['issues']);
  return Array.isArray(issues) ? issues.map((issue: unknown) => [issue]) : [];
}

/** The field that a thrown error of zod, Valibot, Joi or Yup names. Never throws. */
export function fieldOfError(error: unknown): string | undefined {
  try {
    const { issues, details, name, path } = Object(error) as Loose;
    const isYup = name === 'ValidationError' && typeof path === 'string';
    return isYup ? fieldOfPath(path.split(/[.[\]]/)) : fieldOfIssues(issues ?? details);
  } catch {
    return undefined;
  }
}

/**
 * Returns the path in an error of Ajv. Ajv 8 gives a JSON Pointer, and Ajv 6 a path in JavaScript's syntax. Both put
 * the name of a missing or surplus field in `params`, so it is appended to the path.
 */
function ajvPath({ instancePath, dataPath, params }: Loose): unknown[] {
  const { missingProperty, additionalProperty } = Object(params) as Loose;
  return [instancePath ?? dataPath, missingProperty ?? additionalProperty]
    .flatMap((part) => (typeof part === 'string' ? part.split(/[/.[\]']/) : []))
    .map((step) => step.replaceAll('~1', '/').replaceAll('~0', '~'));
}

/** Names a field by the keys that lead to it. Undefined for the value as a whole. */
export function fieldOfPath(steps: readonly unknown[]): string | undefined {
  const named = steps.filter(
    (step) => typeof step === 'number' || (typeof step === 'string' && step !== ''),
  );
  return named.length === 0 ? undefined : named.join('.').slice(0, MAX_LENGTH);
}

/** Limits a path's length, because it can contain object keys that a peer has chosen. */
const MAX_LENGTH = 200;
