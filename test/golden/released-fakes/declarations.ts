import { readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';

import ts from 'typescript';

/** A public function, method or constructor. Types are text, in which `api0` is the first entry point. */
export interface Callable {
  /** Such as `networkdb: Service.call`. */
  readonly name: string;
  /** The type of the module, class or object that has it, and its key there. */
  readonly owner: string;
  readonly key: string;
  /** The type parameters that `owner` mentions. */
  readonly generics: readonly ts.TypeParameterDeclaration[];
  readonly signatures: readonly ts.Signature[];
  readonly isConstructor: boolean;
}

/** A function within an argument, such as `logger.warn`. */
export interface Callback {
  readonly path: readonly string[];
  readonly parameterCount: number;
}

/** A type whose members are public. */
type Owner = Pick<Callable, 'name' | 'owner' | 'generics'> & { readonly type: ts.Type };

/** For each import path of the package in a folder, the file that its `exports` declare. */
export function entryPoints(folder: string): Map<string, string> {
  const { name, exports } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8')) as {
    name: string;
    exports: Record<string, { types?: string }>;
  };
  return new Map(
    Object.entries(exports).flatMap(([subpath, { types }]) =>
      types === undefined ? [] : [[subpath.replace('.', name), resolve(folder, types)] as const],
    ),
  );
}

/** What the declarations of a built package let a program name and call. */
export class Declarations {
  readonly imports: string[] = [];
  readonly #program: ts.Program;
  readonly #checker: ts.TypeChecker;
  readonly #names = new Map<ts.Symbol, string>();
  readonly #exported: Owner[] = [];

  constructor(folder: string) {
    const entries = entryPoints(folder);
    this.#program = ts.createProgram([...entries.values()], {
      module: ts.ModuleKind.NodeNext,
      lib: ['lib.es2023.d.ts'],
      types: ['node'],
      strict: true,
    });
    this.#checker = this.#program.getTypeChecker();
    for (const [path, file] of entries) this.#addModule(path, file);
  }

  /** Also finds the methods of types that are not exported, if a property or a result has such a type. */
  *callables(): Generator<Callable> {
    const checker = this.#checker;
    const owners = new Map(this.#exported.map((each) => [each.type, each]));
    for (const { name: ownerName, owner, generics, type: ownerType } of owners.values()) {
      const reach = (found: ts.Type, name: string, text: string): void => {
        const type = found.getNonNullableType();
        const symbol = type.aliasSymbol ?? type.getSymbol();
        if (symbol === undefined || !this.#isOurs(symbol) || owners.has(type)) return;
        if (this.#names.has(symbol) && type.getProperty('prototype') === undefined) return;
        owners.set(type, { name: `${name}.`, owner: `NonNullable<${text}>`, generics, type });
      };
      for (const member of this.#membersOf(ownerType)) {
        const wellKnown = /^__@(\w+)@/.exec(member.name)?.[1];
        const key = wellKnown === undefined ? `'${member.name}'` : `typeof Symbol.${wellKnown}`;
        const name = ownerName + (wellKnown ?? member.name);
        const type = checker.getTypeOfSymbol(member).getNonNullableType();
        reach(type, name, `${owner}[${key}]`);
        const isConstructor = type.getCallSignatures().length === 0;
        const signatures = (
          isConstructor ? type.getConstructSignatures() : type.getCallSignatures()
        ).filter(({ declaration }) => declaration !== undefined && isPublic(declaration));
        const last = signatures.at(-1);
        if (last === undefined) continue;
        yield { name, owner, key, generics, signatures, isConstructor };
        const result = checker.getAwaitedType(last.getReturnType());
        if (result !== undefined && !isConstructor)
          reach(result, `${name}()`, `Awaited<ReturnType<NonNullable<${owner}[${key}]>>>`);
      }
    }
  }

  /** The functions that a program can write inline for a parameter or property. */
  callbacksIn(symbol: ts.Symbol, path: readonly string[] = []): Callback[] {
    const type = this.#checker.getTypeOfSymbol(symbol).getNonNullableType();
    return (type.isUnion() ? type.types : [type]).flatMap((each) => {
      const [signature] = each.getCallSignatures();
      if (signature !== undefined) return [{ path, parameterCount: signature.parameters.length }];
      const isInstance = ((each.getSymbol()?.flags ?? 0) & ts.SymbolFlags.Class) !== 0;
      if (isInstance || path.length === MAX_OPTION_DEPTH) return [];
      return this.#membersOf(each).flatMap((it) => this.callbacksIn(it, [...path, it.name]));
    });
  }

  /** Writes a part of a declaration as a program would. @returns null if it needs a name that is not exported */
  spell(node: ts.Node): string | null {
    if (ts.isTypeReferenceNode(node.parent) && node.parent.typeName === node)
      return this.#spellName(node);
    if (ts.isThisTypeNode(node)) return 'Owner';
    if (ts.isTemplateLiteralTypeNode(node) || ts.isToken(node)) return node.getText();
    const parts = node.getChildren().flatMap((it) => (ts.isJSDoc(it) ? [] : [this.spell(it)]));
    return parts.includes(null) ? null : parts.join(' ');
  }

  #spellName(node: ts.Node): string | null {
    const symbol = this.#original(this.#checker.getSymbolAtLocation(node)!);
    const exported = this.#names.get(symbol);
    if (exported !== undefined) return exported;
    const text = node.getText();
    const isGlobal = this.#checker.resolveName(text, undefined, ts.SymbolFlags.Type, false);
    if (isGlobal === symbol || symbol.flags & ts.SymbolFlags.TypeParameter) return text;
    const alias = symbol.declarations?.find(ts.isTypeAliasDeclaration);
    const isPlain = alias !== undefined && !alias.typeParameters && this.#isOurs(symbol);
    const meaning = isPlain ? this.spell(alias.type) : null;
    return meaning && `(${meaning})`;
  }

  #addModule(path: string, file: string): void {
    const checker = this.#checker;
    const api = `api${this.imports.length}`;
    this.imports.push(`import type * as ${api} from '${path}';`);
    const module = checker.getSymbolAtLocation(this.#program.getSourceFile(file)!)!;
    const type = checker.getTypeOfSymbol(module);
    this.#exported.push({ name: `${path}: `, owner: `(typeof ${api})`, generics: [], type });
    for (const exported of checker.getExportsOfModule(module)) {
      const symbol = this.#original(exported);
      if (this.#names.has(symbol) || !(symbol.flags & ts.SymbolFlags.Type)) continue;
      this.#names.set(symbol, `${api}.${exported.name}`);
      const { typeParameters: generics = [] } = symbol.declarations![0] as ts.ClassDeclaration;
      const list = generics.map(({ name }) => name.text).join(', ');
      this.#exported.push({
        name: `${path}: ${exported.name}.`,
        owner: `${api}.${exported.name}${list && `<${list}>`}`,
        generics,
        type: checker.getDeclaredTypeOfSymbol(symbol),
      });
    }
  }

  #membersOf(type: ts.Type): ts.Symbol[] {
    return type.getProperties().filter((it) => this.#isOurs(it) && it.declarations!.some(isPublic));
  }

  #isOurs({ declarations = [] }: ts.Symbol): boolean {
    return declarations.some((it) => !it.getSourceFile().fileName.includes('/node_modules/'));
  }

  #original(symbol: ts.Symbol): ts.Symbol {
    return symbol.flags & ts.SymbolFlags.Alias ? this.#checker.getAliasedSymbol(symbol) : symbol;
  }
}

function isPublic(declaration: ts.Declaration): boolean {
  const flags = ts.getCombinedModifierFlags(declaration);
  return (flags & ts.ModifierFlags.NonPublicAccessibilityModifier) === 0;
}

/** Enough for `runtime.logger.warn`. */
const MAX_OPTION_DEPTH = 3;
