import ts from 'typescript';

/* Finds the single rules in a source file, and writes the file with a switch at each. */

/** One rule that can be taken out. */
export interface Mutant {
  /** The source file, from the project's root. */
  readonly path: string;
  readonly line: number;
  /** A call that is dropped, an assignment to a property that is dropped, or a guard that never fires. */
  readonly kind: 'call' | 'assignment' | 'guard';
  /** Where the statement, or the guard's condition, stands in the file. */
  readonly start: number;
  readonly end: number;
  /** That code, on one line. */
  readonly code: string;
}

/** Lists the rules inside a file's functions, in the order of the text. */
export function mutantsOf(path: string, text: string): Mutant[] {
  const file = ts.createSourceFile(path, text, ts.ScriptTarget.Latest, true);
  const mutants: Mutant[] = [];
  const add = (kind: Mutant['kind'], node: ts.Node): void => {
    const [start, end] = [node.getStart(), node.getEnd()];
    const line = file.getLineAndCharacterOfPosition(start).line + 1;
    mutants.push({ path, line, kind, start, end, code: node.getText().replace(/\s+/g, ' ') });
  };
  const visit = (node: ts.Node, within: ts.Node | null): void => {
    if (within !== null && ts.isIfStatement(node)) add('guard', node.expression);
    else if (within !== null && ts.isExpressionStatement(node)) {
      if (isCall(node.expression)) add('call', node);
      // A field that a constructor does not set fails at once, and says nothing about the tests.
      else if (isAssignment(node.expression) && !ts.isConstructorDeclaration(within)) {
        add('assignment', node);
      }
    }
    node.forEachChild((child) => visit(child, ts.isFunctionLike(node) ? node : within));
  };
  visit(file, null);
  return mutants;
}

/**
 * Returns the file's text with a switch at each rule: the rule takes effect only if `$isKept(number)` returns true. A
 * guard's condition is still evaluated, because it may have effects.
 *
 * @param numbered - the rules of this file, each with its number
 */
export function withSwitches(
  text: string,
  numbered: readonly (readonly [number, Mutant])[],
): string {
  const insertions = numbered.flatMap(([number, { kind, start, end }]) => {
    const [before, after] =
      kind === 'guard' ? ['(', `) && $isKept(${number})`] : [`{ if ($isKept(${number})) `, ' }'];
    return [
      { at: start, code: before },
      { at: end, code: after },
    ];
  });
  return insertions
    .sort((a, b) => a.at - b.at)
    .reduceRight((rest, { at, code }) => rest.slice(0, at) + code + rest.slice(at), text);
}

/** Compiles one file as the build does, without checking its types. */
export function compiled(path: string, text: string): string {
  const compilerOptions: ts.CompilerOptions = {
    target: ts.ScriptTarget.ES2023,
    module: ts.ModuleKind.ESNext,
    verbatimModuleSyntax: true,
    rewriteRelativeImportExtensions: true,
  };
  return ts.transpileModule(text, { fileName: path, compilerOptions }).outputText;
}

function isCall(node: ts.Expression): boolean {
  if (ts.isAwaitExpression(node) || ts.isVoidExpression(node)) return isCall(node.expression);
  return ts.isCallExpression(node) && node.expression.kind !== ts.SyntaxKind.SuperKeyword;
}

function isAssignment(node: ts.Expression): boolean {
  if (!ts.isBinaryExpression(node) || !ts.isPropertyAccessExpression(node.left)) return false;
  const { kind } = node.operatorToken;
  return kind >= ts.SyntaxKind.FirstAssignment && kind <= ts.SyntaxKind.LastAssignment;
}
