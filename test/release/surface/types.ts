/**
 * The types of a module as facts, read by the compiler. Each member, parameter and alternative of a union is a fact of its own, so adding
 * one takes no fact away. Assignability would not do: it misses a removed option, and refuses a new error code.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import ts from "typescript";
import { ROOT } from "../../support/processes.js";
import type { Fact } from "./record.js";

const OPTIONS: ts.CompilerOptions = {
  strict: true,
  module: ts.ModuleKind.NodeNext,
  lib: ["lib.es2023.d.ts"],
  types: ["node"],
  typeRoots: [join(ROOT, "node_modules/@types")],
};

/** `modules` has the path of the declarations for each module's name. */
export function typeFacts(modules: Readonly<Record<string, string>>): readonly Fact[] {
  const program = ts.createProgram(Object.values(modules), OPTIONS);
  return Object.entries(modules).flatMap(([name, path]) => new ModuleReader(program, path).read(name));
}

class ModuleReader {
  private readonly program: ts.Program;
  private readonly checker: ts.TypeChecker;
  private readonly exports: readonly ts.Symbol[];
  private readonly facts: Fact[] = [];

  constructor(program: ts.Program, path: string) {
    const source = program.getSourceFile(path) as ts.SourceFile;
    assert.equal(ts.formatDiagnostics(program.getSemanticDiagnostics(source), ts.createCompilerHost(OPTIONS)), "");
    this.program = program;
    this.checker = program.getTypeChecker();
    const module = this.checker.getSymbolAtLocation(source) as ts.Symbol;
    this.exports = this.checker
      .getExportsOfModule(module)
      .map((one) => (one.flags & ts.SymbolFlags.Alias ? this.checker.getAliasedSymbol(one) : one));
  }

  read(module: string): readonly Fact[] {
    for (const symbol of this.exports) {
      if (symbol.flags & ts.SymbolFlags.Type) {
        this.open(`type ${module} ${symbol.name}`, this.checker.getDeclaredTypeOfSymbol(symbol));
      }
      if (symbol.flags & ts.SymbolFlags.Value) {
        this.open(`value ${module} ${symbol.name}`, this.checker.getTypeOfSymbol(symbol));
      }
    }
    return this.facts;
  }

  /** Notes a type by its name if it is exported or built in, and otherwise by its parts. */
  private note(path: string, type: ts.Type): void {
    const isInstance = type.symbol !== undefined && this.checker.getTypeOfSymbol(type.symbol) !== type;
    const named = [type.aliasSymbol, isInstance ? type.symbol : undefined].find((symbol) => symbol !== undefined && this.isKnown(symbol));
    if (named === undefined || type.isUnion()) {
      this.open(path, type);
      return;
    }
    this.facts.push([path, named.name]);
    const parameters = named === type.aliasSymbol ? type.aliasTypeArguments : (type as ts.TypeReference).typeArguments;
    for (const [at, parameter] of (parameters ?? []).entries()) {
      // The defaults of built-in types change with the compiler.
      if (named.name !== "Uint8Array" && !(parameter.flags & ts.TypeFlags.Any)) {
        this.note(`${path}<${at}>`, parameter);
      }
    }
  }

  private open(path: string, type: ts.Type): void {
    if (type.isUnion()) {
      for (const part of type.types) {
        this.note(path, part);
      }
    } else if (type.flags & (ts.TypeFlags.Object | ts.TypeFlags.Intersection)) {
      this.openObject(path, type);
    } else {
      this.facts.push([path, type.isTypeParameter() ? "generic" : this.checker.typeToString(type).replaceAll(" | ", "|")]);
    }
  }

  private openObject(path: string, type: ts.Type): void {
    for (const member of type.getProperties().filter((one) => this.isOwn(one))) {
      this.note(`${path}.${member.name.replace(/^__@(\w+)@\d+$/, "[$1]")}`, this.checker.getTypeOfSymbol(member));
    }
    for (const signature of [...type.getCallSignatures(), ...type.getConstructSignatures()]) {
      for (const [at, parameter] of signature.parameters.entries()) {
        this.note(`${path}(${at})`, this.checker.getTypeOfSymbol(parameter));
      }
      this.note(`${path}()`, signature.getReturnType());
    }
    for (const { type: value } of this.checker.getIndexInfosOfType(type)) {
      this.note(`${path}[]`, value);
    }
    for (const base of type.getBaseTypes() ?? []) {
      this.facts.push([path, `extends ${base.symbol?.name}`]);
    }
  }

  private isKnown(symbol: ts.Symbol): boolean {
    return (
      this.exports.includes(symbol) || (!symbol.name.startsWith("__") && symbol.declarations?.some((one) => this.isBuiltIn(one)) === true)
    );
  }

  private isOwn({ declarations = [] }: ts.Symbol): boolean {
    return declarations.some((one) => !this.isBuiltIn(one) && !(ts.getCombinedModifierFlags(one) & ts.ModifierFlags.Private));
  }

  private isBuiltIn(declaration: ts.Declaration): boolean {
    const file = declaration.getSourceFile();
    return this.program.isSourceFileDefaultLibrary(file) || file.fileName.includes("/node_modules/");
  }
}
