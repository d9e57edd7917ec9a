import { readFileSync } from 'node:fs';

import ts from 'typescript';

import { sourceProgram } from '../support/repo/source-files.ts';

/*
 * Reads from the declarations what the public API takes from an application. The tests of this folder compare their
 * tables with it, so a new call, option or callback fails them until it has a row, or a reason why it needs none.
 *
 * A call is named `Table.set`, one of its parameters `Table.set(value)`, and a field `TableOptions.onUnreadable`.
 */

/** What each kind of test must cover. */
export interface PublicApi {
  /** Parameters and fields that are functions. */
  readonly callbacks: Set<string>;
  /** Calls that take an object with optional fields. */
  readonly options: Set<string>;
  /** Parameters and fields that are lists. */
  readonly lists: Set<string>;
  /** Parameters and fields that are bytes, or values of the application. */
  readonly values: Set<string>;
  /** Calls that return a promise. */
  readonly promises: Set<string>;
}

/** Pure functions from bytes to messages and back: they keep nothing, and call nothing later. */
const PURE_SUBPATH = './codec';

type Shape = ts.ClassDeclaration | ts.InterfaceDeclaration | ts.TypeLiteralNode;

class Walker {
  readonly api: PublicApi = {
    callbacks: new Set(),
    options: new Set(),
    lists: new Set(),
    values: new Set(),
    promises: new Set(),
  };
  readonly #checker: ts.TypeChecker;
  readonly #given = new Set<ts.Node>();
  readonly #taken = new Set<ts.Node>();

  constructor(checker: ts.TypeChecker) {
    this.#checker = checker;
  }

  exported(symbol: ts.Symbol): void {
    const isType = symbol.declarations?.some((each) => ts.isTypeOnlyExportDeclaration(each));
    if (isType === true) return;
    for (const declaration of this.#declarations(symbol)) {
      if (ts.isFunctionDeclaration(declaration)) this.#call(symbol.name, declaration);
      else if (ts.isClassDeclaration(declaration)) this.#handedOut(declaration);
      else if (ts.isVariableDeclaration(declaration)) this.#constant(symbol.name, declaration);
    }
  }

  /** A constant may be a function. */
  #constant(name: string, declaration: ts.VariableDeclaration): void {
    for (const signature of this.#checker.getTypeAtLocation(declaration).getCallSignatures())
      this.#call(name, signature.getDeclaration());
  }

  #call(name: string, { parameters, type }: ts.SignatureDeclaration): void {
    for (const parameter of parameters) {
      if (parameter.type === undefined) continue;
      const label = ts.isIdentifier(parameter.name) ? parameter.name.text : 'options';
      if (this.#take(`${name}(${label})`, parameter.type)) this.api.options.add(name);
    }
    if (type === undefined) return;
    if (/^Promise</.test(type.getText())) this.api.promises.add(name);
    this.#returned(type);
  }

  /** Follows a result to the objects in it, whose methods are calls too. */
  #returned(type: ts.Node): void {
    if (ts.isFunctionTypeNode(type)) return;
    for (const declaration of this.#named(type)) {
      if (ts.isClassDeclaration(declaration) || ts.isInterfaceDeclaration(declaration)) {
        this.#handedOut(declaration);
      }
    }
    type.forEachChild((child) => this.#returned(child));
  }

  #handedOut(shape: ts.ClassDeclaration | ts.InterfaceDeclaration): void {
    if (this.#given.has(shape)) return;
    this.#given.add(shape);
    for (const clause of shape.heritageClauses ?? []) {
      if (clause.token === ts.SyntaxKind.ExtendsKeyword) this.#returned(clause);
    }
    for (const member of publicMembers(shape)) {
      const name = `${shape.name?.text ?? ''}.${member.name?.getText() ?? ''}`;
      const { type } = member as { type?: ts.TypeNode };
      if (ts.isMethodDeclaration(member) || ts.isMethodSignature(member)) this.#call(name, member);
      else if (type !== undefined) this.#returned(type);
    }
  }

  /** Notes what a parameter or a field takes. @returns whether that is an object of options */
  #take(name: string, type: ts.TypeNode): boolean {
    const { callbacks, lists, values } = this.api;
    if (ts.isFunctionTypeNode(type)) callbacks.add(name);
    else if (ts.isArrayTypeNode(type) || /^Iterable</.test(type.getText())) lists.add(name);
    else if (/^(unknown|Uint8Array)$/.test(type.getText())) values.add(name);
    else if (ts.isTypeLiteralNode(type)) return this.#fields(name, type);
    else if (ts.isParenthesizedTypeNode(type) || ts.isTypeOperatorNode(type)) {
      return this.#take(name, type.type);
    } else if (ts.isUnionTypeNode(type) || ts.isIntersectionTypeNode(type)) {
      return type.types.map((each) => this.#take(name, each)).includes(true);
    } else return this.#reference(name, type);
    return false;
  }

  #reference(name: string, type: ts.TypeNode): boolean {
    const [first] = (type as ts.NodeWithTypeArguments).typeArguments ?? [];
    if (first !== undefined && /^(LooseOptions|Omit|Partial|Pick|Required)</.test(type.getText())) {
      return this.#take(name, first) || type.getText().startsWith('Partial');
    }
    const results = this.#named(type).map((declaration) => {
      if (ts.isTypeAliasDeclaration(declaration)) return this.#take(name, declaration.type);
      if (ts.isInterfaceDeclaration(declaration)) {
        return this.#fields(declaration.name.text, declaration);
      }
      const isValue = ts.isTypeParameterDeclaration(declaration) && !declaration.constraint;
      if (isValue) this.api.values.add(name);
      return false;
    });
    return results.includes(true);
  }

  #fields(name: string, shape: ts.InterfaceDeclaration | ts.TypeLiteralNode): boolean {
    const clauses = ts.isInterfaceDeclaration(shape) ? (shape.heritageClauses ?? []) : [];
    const bases = clauses.flatMap(({ types }) => types).map((base) => this.#take(name, base));
    const members = publicMembers(shape);
    if (!this.#taken.has(shape)) {
      this.#taken.add(shape);
      for (const member of members) {
        const field = `${name}.${member.name?.getText() ?? ''}`;
        if (ts.isMethodSignature(member)) this.api.callbacks.add(field);
        else if (ts.isPropertySignature(member) && member.type) this.#take(field, member.type);
      }
    }
    const isOptional = (member: ts.Node): boolean =>
      ts.isPropertySignature(member) && member.questionToken !== undefined;
    return bases.includes(true) || members.some(isOptional) || /\(options\)$|Options$/.test(name);
  }

  #named(type: ts.Node): readonly ts.Declaration[] {
    const isBase = ts.isExpressionWithTypeArguments(type);
    const name = ts.isTypeReferenceNode(type) ? type.typeName : isBase ? type.expression : null;
    const symbol = name === null ? undefined : this.#checker.getSymbolAtLocation(name);
    return symbol === undefined ? [] : this.#declarations(symbol);
  }

  #declarations(symbol: ts.Symbol): readonly ts.Declaration[] {
    const isAlias = (symbol.flags & ts.SymbolFlags.Alias) !== 0;
    const { declarations = [] } = isAlias ? this.#checker.getAliasedSymbol(symbol) : symbol;
    return declarations.filter((each) => !each.getSourceFile().fileName.includes('node_modules'));
  }
}

function publicMembers(shape: Shape): (ts.ClassElement | ts.TypeElement)[] {
  return [...shape.members].filter((member) => {
    if (member.name === undefined || ts.isPrivateIdentifier(member.name)) return false;
    const comment = member.getFullText().slice(0, member.getLeadingTriviaWidth());
    const flags = ts.getCombinedModifierFlags(member);
    return (
      !comment.includes('@internal') &&
      (flags & ts.ModifierFlags.NonPublicAccessibilityModifier) === 0
    );
  });
}

let known: PublicApi | undefined;

export function publicApi(): PublicApi {
  if (known !== undefined) return known;
  const { exports } = JSON.parse(readFileSync('package.json', 'utf8')) as {
    exports: Record<string, string | { default: string }>;
  };
  const paths = Object.entries(exports).flatMap(([subpath, target]) =>
    typeof target === 'string' || subpath === PURE_SUBPATH
      ? []
      : target.default.replace('./dist/', 'src/').replace(/\.js$/, '.ts'),
  );
  const program = sourceProgram();
  const checker = program.getTypeChecker();
  const walker = new Walker(checker);
  for (const path of paths) {
    const module = checker.getSymbolAtLocation(program.getSourceFile(path)!)!;
    for (const symbol of checker.getExportsOfModule(module)) walker.exported(symbol);
  }
  return (known = walker.api);
}
