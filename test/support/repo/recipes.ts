import { readFileSync } from 'node:fs';

/**
 * Runs the block of a page that imports a package. `scope` stands in for its imports and for the names that it assumes.
 *
 * @param result - an expression, evaluated after the block
 */
export function runRecipe(
  path: string,
  library: string,
  scope: Readonly<Record<string, unknown>>,
  result = 'undefined',
): Promise<unknown> {
  return runBlock(path, `from '${library}'`, scope, result);
}

/** Like {@link runRecipe}, for the first block that contains a text. */
export async function runBlock(
  path: string,
  text: string,
  scope: Readonly<Record<string, unknown>>,
  result: string,
): Promise<unknown> {
  // The compiler takes a second to load, and a quick run does not need it.
  const { default: ts } = await import('typescript');
  const { tsBlocks } = await import('./doc-blocks.ts');
  const blocks = tsBlocks({ path, text: readFileSync(path, 'utf8') });
  const { code } = blocks.find((block) => block.code.includes(text))!;
  const body = ts.transpile(code.replace(/^(import .*|export {};|export )/gm, ''), {
    target: ts.ScriptTarget.ES2023,
  });
  const source = `export default (scope) => { const { ${Object.keys(scope).join()} } = scope; ${body}; return ${result}; }`;
  const recipe = (await import(`data:text/javascript,${encodeURIComponent(source)}`)) as {
    default: (given: object) => unknown;
  };
  return recipe.default(scope);
}
