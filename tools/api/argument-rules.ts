/** Generates the checks of the client's arguments from the TypeScript signatures of its methods (ADR 0166). */
import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import { globSync } from 'node:fs';
import { join } from 'node:path';
import ts from 'typescript';
import { ROOT } from '../root.ts';

const CLIENT = join(ROOT, 'libs/clients/client/src');
const { TypeFlags, SymbolFlags } = ts;
const BUILT_IN: Readonly<Record<string, string | undefined>> = {
  Uint8Array: 'is.byteArray',
  Iterable: 'is.iterable',
};

/** The source of a module with one table for each call of `checkMethods`, `checked` and `checkCall` in the client. */
export function generateArgumentRules(): string {
  const paths = globSync('{api,direct,platform}/**/*.ts', { cwd: CLIENT, exclude: ['**/*.spec.ts'] })
    .toSorted()
    .map((path) => join(CLIENT, path));
  const program = ts.createProgram(paths, {
    strict: true,
    target: ts.ScriptTarget.ESNext,
    module: ts.ModuleKind.NodeNext,
    customConditions: ['holdfast-source'],
    lib: ['lib.esnext.d.ts'],
    types: [],
  });
  const checker = program.getTypeChecker();
  const refinements = program.getSourceFile(join(CLIENT, 'api/arguments/refinements.ts')) as ts.Node;
  const refined = checker.tryGetMemberInModuleExports(
    'REFINED',
    checker.getSymbolAtLocation(refinements) as ts.Symbol,
  );
  const writer = new RuleWriter(
    checker,
    checker
      .getTypeOfSymbol(refined as ts.Symbol)
      .getProperties()
      .map(({ name }) => name),
  );
  const tables: string[] = [];

  function visit(node: ts.Node): void {
    node.forEachChild(visit);
    if (!ts.isCallExpression(node) || !/^check(Methods|ed|Call)$/.test(node.expression.getText())) return;
    const [target, table, list] = node.arguments;
    if (!/^[A-Z_]+$/.test(table.getText())) return;
    const text =
      list === undefined
        ? writer.methods(checker.getTypeAtLocation(node.typeArguments?.[0] ?? target))
        : writer.signature(
            (target as ts.StringLiteral).text,
            checker.getSignatureFromDeclaration(
              ts.findAncestor(node, ts.isFunctionLike) as ts.SignatureDeclaration,
            ) as ts.Signature,
          );
    tables.push(`export const ${table.getText()} = ${text};`);
  }

  for (const path of paths) visit(program.getSourceFile(path) as ts.Node);
  assert.deepEqual([...writer.unused], [], 'refinements.ts has keys that match nothing');
  return [
    "import { REFINED } from '../refinements.ts';",
    "import * as is from '../rules.ts';",
    "import { rejects, throws } from '../signature.ts';\n",
    ...Array.from(writer.shared, ([text, name]) => `const ${name} = ${text};`),
    ...tables,
    '',
  ].join('\n');
}

/** Translates types into expressions over `rules.ts`. */
class RuleWriter {
  /** The names of the constants for objects, by their expression. */
  readonly shared = new Map<string, string>();
  /** The keys of `REFINED` that nothing has matched yet. */
  readonly unused: Set<string>;
  readonly #refined: ReadonlySet<string>;
  readonly #checker: ts.TypeChecker;

  constructor(checker: ts.TypeChecker, refined: readonly string[]) {
    this.#checker = checker;
    this.#refined = new Set(refined);
    this.unused = new Set(refined);
  }

  methods(type: ts.Type): string {
    return braces(
      listMembers(type).flatMap((member) => {
        const signatures = this.#checker.getTypeOfSymbol(member).getCallSignatures();
        // The implementation of an overloaded method accepts the arguments of all overloads.
        const implementation = member.declarations?.slice(1).findLast(ts.isMethodDeclaration);
        const signature = implementation
          ? this.#checker.getSignatureFromDeclaration(implementation)
          : signatures.at(0);
        return signature === undefined ? [] : `${member.name}: ${this.signature(member.name, signature)}`;
      }),
    );
  }

  signature(method: string, signature: ts.Signature): string {
    const parameters = signature.parameters.flatMap((parameter) => {
      const node = parameter.valueDeclaration as ts.ParameterDeclaration;
      if (node.type?.getText() === 'never[]') return [];
      assert(node.dotDotDotToken === undefined, `${method}() has a rest parameter, which cannot be checked`);
      const name = ts.isIdentifier(node.name) ? node.name.text : 'options';
      const type = this.#checker.getTypeOfSymbol(parameter);
      const rule = this.#refinement(`${method}(${name})`, node.getText(), spell(node)) ?? this.#rule(type);
      const isOptional = this.#checker.isOptionalParameter(node) || hasUndefined(type);
      return `${name}: ${isOptional ? `is.optional(${rule})` : rule}`;
    });
    const isAsync = signature.getReturnType().getSymbol()?.name === 'Promise';
    return `${isAsync ? 'rejects' : 'throws'}({ ${parameters.join(', ')} })`;
  }

  #refinement(...keys: readonly (string | undefined)[]): string | undefined {
    const key = keys.find((one) => one !== undefined && this.#refined.has(one));
    if (key === undefined) return undefined;
    this.unused.delete(key);
    return `REFINED['${key}']`;
  }

  #rule(...types: readonly ts.Type[]): string {
    if (types.length === 1 && types[0].aliasSymbol?.name === 'BulkInput') return 'is.bulkInput';
    const parts = [...new Set(types.flatMap(listParts))].filter(
      ({ flags }) => !(flags & TypeFlags.Undefined),
    );
    // A value of a generic type belongs to the application, and its codec checks it.
    if (parts.some(({ flags }) => flags & (TypeFlags.Unknown | TypeFlags.Any | TypeFlags.Instantiable)))
      return 'is.anything';
    const rules = Array.from(Map.groupBy(parts, typeOf), ([kind, group]) => [kind, this.#group(kind, group)]);
    return rules.length === 1
      ? rules[0][1]
      : `is.union({ ${rules.map((pair) => pair.join(': ')).join(', ')} })`;
  }

  /** The rule for the members of a union that have the same `typeof`. */
  #group(kind: string, types: readonly ts.Type[]): string {
    const [first] = types;
    const name = (first.aliasSymbol ?? first.getSymbol())?.name ?? '';
    const known = types.length === 1 ? (this.#refinement(name) ?? BUILT_IN[name]) : undefined;
    if (known !== undefined) return known;
    if (kind === 'boolean' && types.length === 2) return 'is.boolean';
    if (first.flags & TypeFlags.Literal)
      return `is.oneOf(${types
        .map((type) => this.#checker.typeToString(type))
        .toSorted()
        .join(', ')})`;
    if (kind !== 'object') return `is.${{ string: 'unicode', function: 'callable' }[kind] ?? kind}`;
    if (types.length > 1) return this.#share('Variants', this.#variants(types));
    if (this.#checker.isArrayType(first))
      return `is.arrayOf(${this.#rule(first.getNumberIndexType() as ts.Type)})`;
    const methods = listMembers(first).filter(({ flags }) => flags & SymbolFlags.Method);
    if (methods.length === 0) return this.#share(name, this.#object(types));
    return this.#share(
      name,
      `is.implementing(${quote([`of the type ${name}`, ...methods.filter(isRequired).map((one) => one.name)])})`,
    );
  }

  /** A union of objects: by `kind`, by their only property, or else with the properties of all. */
  #variants(types: readonly ts.Type[]): string {
    if (types.every((type) => type.getProperties().length === 1))
      return `is.exactlyOne(${this.#object(types)})`;
    if (types.some((type) => type.getProperty('kind') === undefined)) return this.#object(types);
    const cases = types.flatMap((type) =>
      listParts(this.#checker.getTypeOfSymbol(type.getProperty('kind') as ts.Symbol)).map(
        (kind) => `${this.#checker.typeToString(kind)}: ${this.#share('Variant', this.#object([type]))}`,
      ),
    );
    return `is.byKind(${braces(cases.toSorted())})`;
  }

  #object(types: readonly ts.Type[]): string {
    const members = types
      .flatMap(listMembers)
      .filter((member) => !(this.#checker.getTypeOfSymbol(member).flags & TypeFlags.Undefined));
    const byName = [...Map.groupBy(members, ({ name }) => name)].toSorted(([a], [b]) => (a < b ? -1 : 1));
    const required = byName
      .filter(([, all]) => all.filter(isRequired).length === types.length)
      .map(([name]) => name);
    const fields = byName.map(([name, all]) => {
      const node = all[0].declarations?.[0] as ts.PropertySignature;
      const owner = ts.findAncestor(
        node,
        (one) => ts.isInterfaceDeclaration(one) || ts.isTypeAliasDeclaration(one),
      );
      const rule =
        this.#refinement(`${owner?.name.text}.${name}`, spell(node)) ??
        this.#rule(...all.map((one) => this.#checker.getTypeOfSymbol(one)));
      const declared = this.#checker.getTypeFromTypeNode(node.type as ts.TypeNode);
      const isExplicit =
        !required.includes(name) &&
        (node.questionToken !== undefined || types.length > 1) &&
        rule !== 'is.anything' &&
        !hasUndefined(declared);
      return `${name}: ${isExplicit ? `is.explicit(${rule})` : rule}`;
    });
    return `is.object(${braces(fields)}${required.length === 0 ? '' : `, ${quote(required)}`})`;
  }

  /** Declares a constant for an expression. Its name depends on nothing else, which keeps the diff of a change small. */
  #share(name: string, text: string): string {
    if (!this.shared.has(text))
      this.shared.set(text, `${/^[A-Z]/.test(name) ? name : 'Object'}_${hash('sha256', text).slice(0, 4)}`);
    return this.shared.get(text) as string;
  }
}

const braces = (lines: readonly string[]): string => `{\n${lines.map((line) => `  ${line},\n`).join('')}}`;
const quote = (names: readonly string[]): string => names.map((name) => `'${name}'`).join(', ');
const listParts = (type: ts.Type): readonly ts.Type[] => (type.isUnion() ? type.types : [type]);
const hasUndefined = (type: ts.Type): boolean =>
  listParts(type).some(({ flags }) => flags & TypeFlags.Undefined);
const isRequired = ({ flags }: ts.Symbol): boolean => !(flags & SymbolFlags.Optional);
const spell = (node: { readonly type?: ts.TypeNode }): string | undefined =>
  node.type?.getText().replace(' | undefined', '');

/** The public members with plain names. */
function listMembers(type: ts.Type): ts.Symbol[] {
  return type
    .getProperties()
    .filter(
      ({ name, valueDeclaration: node }) =>
        /^[a-z]/.test(name) &&
        !(node && ts.getCombinedModifierFlags(node) & ts.ModifierFlags.NonPublicAccessibilityModifier),
    );
}

/** What `typeof` returns for the values of a type, which can be branded. */
function typeOf(type: ts.Type): string {
  const { flags } = type.isIntersection() ? type.types[0] : type;
  if (flags & TypeFlags.StringLike) return 'string';
  if (flags & TypeFlags.NumberLike) return 'number';
  if (flags & TypeFlags.BooleanLike) return 'boolean';
  assert(flags & TypeFlags.Object, `an argument has a type without a rule: ${TypeFlags[flags]}`);
  return type.getCallSignatures().length > 0 ? 'function' : 'object';
}
