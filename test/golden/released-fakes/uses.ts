import type ts from 'typescript';

import type { Callable, Declarations } from './declarations.ts';

/** One line of a program that uses one function. It need not compile: its own release decides whether it counts. */
export interface Use {
  readonly name: string;
  readonly form: string;
  readonly code: string;
}

/** In a statement, `Owner` and `Real` are the types of the object and its function, and `owner` is that object. */
type Statement = readonly [form: string, code: string];

/** A conditional type can treat each of these differently. */
const TYPE_ARGUMENTS = ['{ id: 1 }', 'string | undefined', 'boolean', 'void', 'unknown', 'any'];

/**
 * What the uses may call. Like Vitest's `fn()`, `mockFunction()` infers its type from the place where it stands, and may
 * be a class if that place suggests a type that is no plain function.
 */
export const HELPERS = `
  declare function some<T>(): T;
  type Plain = (...all: any[]) => any;
  declare function mockFunction<T extends Plain | (new () => object) = Plain>():
    (T extends Plain ? Plain : new () => object) & { [Key in keyof T]: T[Key] };
`;

/** The ways in which programs fake, wrap, pass and call a function. */
export function usesOf(api: Declarations, callable: Callable): Use[] {
  const { name, owner, key, generics, signatures } = callable;
  const statements = signatures.flatMap((each) => [...statementsOf(api, callable, each)]);
  const openings = new Set([
    `${typeParameters(api, generics)}() => {`,
    ...TYPE_ARGUMENTS.map(
      (type) => `() => {${generics.map((it) => ` type ${it.name.text} = ${type};`).join('')}`,
    ),
  ]);
  const given = `type Owner = ${owner}; type Real = NonNullable<Owner[${key}]>; const owner = some<Owner>();`;
  const forms = new Map(statements.map(([form, code]) => [code, form]));
  return [...openings].flatMap((opening) =>
    Array.from(forms, ([code, form]) => ({ name, form, code: `${opening} ${given} ${code} };` })),
  );
}

function* statementsOf(
  api: Declarations,
  { key, isConstructor }: Callable,
  signature: ts.Signature,
): Generator<Statement> {
  const declaration = signature.getDeclaration();
  const real = `${isConstructor ? 'new ' : ''}(owner[${key.replace('typeof ', '')}]!)`;
  const inferred = `${isConstructor ? 'Constructor' : ''}Parameters<Real>`;
  const parameters = declaration.parameters
    .filter(({ name }) => name.getText() !== 'this')
    .map(({ dotDotDotToken, questionToken, type }, at) => ({
      name: `${dotDotDotToken ? '...' : ''}p${at}`,
      mark: questionToken ? '?' : '',
      type: (type && api.spell(type)) ?? `${inferred}[${at}]${dotDotDotToken ? '[]' : ''}`,
    }));
  const names = parameters.map(({ name }) => name);
  const all = names.join(', ');
  const typed = parameters.map(({ name, mark, type }) => `${name}${mark}: ${type}`).join(', ');
  const generics = isConstructor ? (declaration.parent as ts.ClassDeclaration) : declaration;
  const generic = typeParameters(api, generics.typeParameters);
  const head = `${generic}(${typed})`;
  const result = (declaration.type && api.spell(declaration.type)) ?? 'any';

  for (const some of beginningsOf(names)) yield ['call', `${head}: ${result} => ${real}(${some});`];
  yield ['call with inferred arguments', `${real}(${names.map(() => 'some()').join(', ')});`];
  for (const [at, symbol] of signature.parameters.entries()) {
    // Only the library can supply a constructor's argument whose type is not exported.
    if (isConstructor && parameters[at]!.type.startsWith(inferred)) continue;
    for (const { path, parameterCount } of api.callbacksIn(symbol)) {
      const mocked = names.with(at, replaced(`p${at}`, path, 'mockFunction()'));
      yield ['mock as a callback', `${head} => ${real}(${mocked.join(', ')});`];
      const own = Array.from({ length: parameterCount }, (_, index) => `q${index}`);
      for (const some of beginningsOf(own).slice(1)) {
        const list = names.with(at, replaced(`p${at}`, path, `(${some}) => some<never>()`));
        yield ['inline callback', `${head} => ${real}(${list.join(', ')});`];
      }
    }
  }
  if (isConstructor) return;

  for (const some of beginningsOf(names))
    yield ['fake', `const fake: Real = (${some}) => some<never>();`];
  yield ['fake with a result', `const fake: Real = () => some<${result}>();`];
  yield [
    'fake that passes its arguments to typed code',
    `const fake: Real = (${all}) => some<${head} => never>()(${all});`,
  ];
  yield [
    'fake that replaces its arguments',
    `const fake: Real = (${all}) => { [${all}] = some<[${typed}]>(); throw 0; };`,
  ];
  yield ['wrapper', `const wrapper: Real = (${all}) => ${real}(${all});`];
  yield ['wrapper that spreads', `const wrapper: Real = (...all) => ${real}(...all);`];
  yield ['typed wrapper', `const wrapper: Real = ${head}: ${result} => ${real}(${all});`];
  yield [
    'wrapper with Parameters<>',
    `const wrapper: Real = (...all: ${inferred}): ReturnType<Real> => ${real}(...all);`,
  ];
  yield ['call with Parameters<>', `(...all: ${inferred}): ReturnType<Real> => ${real}(...all);`];
  yield ['typed mock', `const mock: (...all: ${inferred}) => void = ${head} => {};`];
  yield ['value', `const value: ${head} => ${result} = ${real};`];
  yield ['bound value', `const value: ${head} => ${result} = ${real}.bind(owner);`];
  yield ['argument of map()', `${head}: Array<${result}> => [p0].map(${real});`];
  yield ['argument of then()', `${head}: Promise<${result}> => Promise.resolve(p0).then(${real});`];
}

function typeParameters(api: Declarations, list: readonly ts.TypeParameterDeclaration[] = []) {
  const text = list.map((it) => api.spell(it) ?? `${it.name.text} extends never`).join(', ');
  return text && `<${text},>`;
}

/** The compiler picks overloads by the number of parameters, so each number is tried. */
function beginningsOf(names: readonly string[]): string[] {
  return Array.from({ length: names.length + 1 }, (_, count) => names.slice(0, count).join(', '));
}

/** An object literal that copies `object`, with `value` at a path. */
function replaced(object: string, [key, ...rest]: readonly string[], value: string): string {
  if (key === undefined) return value;
  return `{ ...${object}!, '${key}': ${replaced(`${object}!['${key}']`, rest, value)} }`;
}
