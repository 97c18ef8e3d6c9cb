/** The exports of the TypeScript packages, and every type that a program can reach through them. */
import { basename } from 'node:path';
import ts from 'typescript';
import { type Item, OVERLOADED, REQUIRED } from './item.ts';

type Use = 'in' | 'out';

/** Types without a public name are listed in place, down to this depth. */
const DEPTH_MAX = 6;
const OPTIONS: ts.CompilerOptions = {
  strict: true,
  noEmit: true,
  target: ts.ScriptTarget.ESNext,
  module: ts.ModuleKind.NodeNext,
  allowImportingTsExtensions: true,
  customConditions: ['holdfast-source'],
  lib: ['lib.esnext.d.ts'],
  types: ['node'],
};
/** What only the client itself and the servers look into. Their names are listed without their members. */
const OPAQUE = ['Coordination', 'ERRORS', 'KeyOperationMapper', 'StatementRunner', 'SyncThread', 'Transport'];
const NAMED_TYPE = ts.SymbolFlags.Class | ts.SymbolFlags.Interface | ts.SymbolFlags.TypeAlias;

/** @param entries the source file of each module that programs import */
export function listTypeScript(
  entries: Readonly<Record<string, string>>,
  options: ts.CompilerOptions = {},
): Item[] {
  const program = ts.createProgram(Object.values(entries), { ...OPTIONS, ...options });
  const checker = program.getTypeChecker();
  const items = new Map<string, { readonly uses: Set<Use>; readonly traits: Set<string> }>();
  /** The types that are listed once, under their name. */
  const names = new Map<ts.Symbol, string>();

  function add(name: string, use: Use, traits: readonly string[] = []): void {
    const item = items.get(name) ?? { uses: new Set(), traits: new Set() };
    items.set(name, item);
    item.uses.add(use);
    for (const trait of traits) if (trait !== REQUIRED || use === 'in') item.traits.add(trait);
  }

  function isOwn({ declarations = [] }: ts.Symbol): boolean {
    return declarations.some((node) => !node.getSourceFile().fileName.includes('/node_modules/'));
  }

  function isPublic(symbol: ts.Symbol): boolean {
    const hidden = ts.ModifierFlags.NonPublicAccessibilityModifier;
    return (
      !/^(#|prototype$)/.test(symbol.name) &&
      !symbol.declarations?.some((node) => ts.getCombinedModifierFlags(node) & hidden) &&
      !symbol.getJsDocTags().some(({ name }) => name === 'internal')
    );
  }

  function hasMethods(type: ts.Type): boolean {
    return type.getProperties().some((member) => member.flags & ts.SymbolFlags.Method && isOwn(member));
  }

  function giveName(symbol: ts.Symbol): string {
    if (!names.has(symbol)) {
      const isTaken = [...names.values()].includes(symbol.name);
      const file = basename(symbol.declarations?.[0].getSourceFile().fileName ?? '', '.ts');
      names.set(symbol, isTaken ? `${file}/${symbol.name}` : symbol.name);
    }
    return names.get(symbol) as string;
  }

  function visitNamed(symbol: ts.Symbol, given: Use): string {
    const name = giveName(symbol);
    // Programs pass instances of classes on, but do not implement them.
    const use = symbol.flags & ts.SymbolFlags.Class ? 'out' : given;
    if (!OPAQUE.includes(name) && items.get(name)?.uses.has(use) !== true) {
      add(name, use);
      const type = checker.getDeclaredTypeOfSymbol(symbol);
      add(name, use, describe(name, [type], use, [], new Set(type.isUnion() ? type.types : [type])));
    }
    return name;
  }

  function split(type: ts.Type): ts.Type[] {
    if (type.isUnion()) return type.types.flatMap(split);
    const bound = type.flags & ts.TypeFlags.Instantiable ? checker.getBaseConstraintOfType(type) : type;
    return bound === undefined || bound === type ? [type] : split(bound);
  }

  /** Adds the members of these types below `name`, and returns their alternatives. */
  function describe(
    name: string,
    types: ts.Type[],
    use: Use,
    outer: ts.Type[],
    own?: Set<ts.Type>,
  ): string[] {
    const objects: ts.Type[] = [];
    const list = (type: ts.Type, depth: number): string[] =>
      split(type).flatMap((part) => {
        if (
          (part.isIntersection() ? part.types : [part]).some(({ flags }) => flags & ts.TypeFlags.NumberLike)
        )
          return 'number';
        if (part.flags & ts.TypeFlags.TypeVariable || part.flags & ts.TypeFlags.Conditional) return 'unknown';
        if (!(part.flags & ts.TypeFlags.StructuredType)) return checker.typeToString(part);
        if (depth > DEPTH_MAX || outer.includes(part)) return 'object';
        const symbol = [part.aliasSymbol, part.getSymbol()].find(
          (one) =>
            one !== undefined && one.flags & NAMED_TYPE && (names.has(one) || one === part.getSymbol()),
        );
        const isInstance = symbol !== undefined && part !== checker.getTypeOfSymbol(symbol);
        if (checker.isTupleType(part) || (symbol !== undefined && !isOwn(symbol))) {
          const container = checker.isArrayLikeType(part) ? 'Array' : symbol?.name;
          const given = 'target' in part ? checker.getTypeArguments(part as ts.TypeReference) : [];
          const inner = (checker.isTupleType(part) ? given : given.slice(0, 1))
            .filter((one) => one !== part && !container?.endsWith('8Array'))
            .flatMap((one) => list(one, depth + 1));
          return inner.length === 0 ? `${container}` : inner.map((one) => `${container}<${one}>`);
        }
        if (isInstance && own?.has(part) !== true && (names.has(symbol) || hasMethods(part))) {
          const named = visitNamed(symbol, use);
          // The options of a call are listed in place, so that the call can take a larger type later.
          if (use === 'out' || hasMethods(part) || !/\(\d+\)$/.test(name)) return named;
        }
        objects.push(part);
        return part.getCallSignatures().length > 0 ? 'function' : 'object';
      });
    const traits = types.flatMap((type) => list(type, outer.length));
    const inner = [...outer, ...objects.slice(0, 1)];
    const members = objects.flatMap((type) => type.getProperties()).filter(isPublic);
    for (const [key, same] of Map.groupBy(members, (member) => member.name.replace(/^__(@\w+)@\d+/, '$1'))) {
      if (same.every((member) => member.declarations !== undefined && !isOwn(member))) continue;
      const isRequired =
        same.filter(({ flags }) => !(flags & ts.SymbolFlags.Optional)).length === objects.length;
      const memberTypes = same.map((member) => checker.getTypeOfSymbol(member));
      visit(`${name}.${key}`, memberTypes, use, inner, isRequired);
    }
    const values = objects.flatMap((type) => type.getStringIndexType() ?? []);
    if (values.length > 0) visit(`${name}.*`, values, use, inner, false);
    visitSignatures(
      name,
      objects.flatMap((type) => type.getCallSignatures()),
      use,
      inner,
    );
    visitSignatures(
      `${name}.new`,
      objects.flatMap((type) => type.getConstructSignatures()),
      use,
      inner,
    );
    return traits;
  }

  function visit(name: string, types: ts.Type[], use: Use, outer: ts.Type[], isRequired: boolean): void {
    add(name, use, [...describe(name, types, use, outer), ...(isRequired ? [REQUIRED] : [])]);
  }

  /** One list of parameters for each form of a call. */
  function listForms({ parameters }: ts.Signature): { type: ts.Type; isRequired: boolean }[][] {
    let forms: ReturnType<typeof listForms> = [[]];
    for (const parameter of parameters) {
      const type = checker.getTypeOfSymbol(parameter);
      const node = parameter.valueDeclaration as ts.ParameterDeclaration;
      const isRest = node.dotDotDotToken !== undefined;
      const ends = (isRest ? split(type) : [type]).map((one) => {
        if (!isRest || !checker.isTupleType(one))
          return [{ type: one, isRequired: !isRest && !checker.isOptionalParameter(node) }];
        const { minLength } = (one as ts.TupleTypeReference).target;
        return checker
          .getTypeArguments(one as ts.TypeReference)
          .map((element, at) => ({ type: element, isRequired: at < minLength }));
      });
      forms = forms.flatMap((form) => ends.map((end) => [...form, ...end]));
    }
    return forms;
  }

  function visitSignatures(name: string, all: ts.Signature[], use: Use, outer: ts.Type[]): void {
    const signatures = all.filter((one) => !one.getJsDocTags().some((tag) => tag.name === 'internal'));
    if (signatures.length === 0) return;
    add(name, use);
    const forms = signatures.flatMap(listForms);
    for (let at = 0; forms.some((form) => at < form.length); at++) {
      const types = forms.flatMap((form) => form[at]?.type ?? []);
      const isRequired = forms.every((form) => form[at]?.isRequired);
      visit(`${name}(${at + 1})`, types, use === 'in' ? 'out' : 'in', outer, isRequired);
    }
    // The result of the shortest call stays what it is. The position 0 has the results of other overloads.
    const countRequired = (one: ts.Signature): number =>
      listForms(one)[0].filter(({ isRequired }) => isRequired).length;
    const [shortest, ...others] = signatures
      .toReversed()
      .toSorted((a, b) => countRequired(a) - countRequired(b));
    visit(`${name}()`, [shortest.getReturnType()], use, outer, false);
    if (others.length === 0) return;
    visit(
      `${name}(0)`,
      others.map((one) => one.getReturnType()),
      use,
      outer,
      false,
    );
    add(`${name}(0)`, use, [OVERLOADED]);
  }

  const exported = Object.entries(entries).flatMap(([module, file]) => {
    const source = program.getSourceFile(file);
    if (source === undefined) throw new Error(`${module} has no source file ${file}`);
    add(module, 'out');
    return checker.getExportsOfModule(checker.getSymbolAtLocation(source) as ts.Symbol).flatMap((alias) => {
      const symbol = alias.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(alias) : alias;
      const isTypeOnly = alias.declarations?.some(ts.isTypeOnlyImportOrExportDeclaration) === true;
      const isValue =
        !isTypeOnly && !OPAQUE.includes(alias.name) && (symbol.flags & ts.SymbolFlags.Value) !== 0;
      return isPublic(symbol) ? [{ name: `${module} ${alias.name}`, symbol, isValue }] : [];
    });
  });
  const exportedTypes = exported.map(({ symbol }) => symbol).filter(({ flags }) => flags & NAMED_TYPE);
  exportedTypes.forEach(giveName);
  for (const { name, symbol, isValue } of exported) {
    add(name, 'out');
    // The values of constants, such as limits and versions, can change.
    if (isValue)
      visit(name, [checker.getBaseTypeOfLiteralType(checker.getTypeOfSymbol(symbol))], 'out', [], false);
  }
  // Types with methods come first, because they show which of the others are inputs.
  const rank = (symbol: ts.Symbol): number => (hasMethods(checker.getDeclaredTypeOfSymbol(symbol)) ? 0 : 1);
  for (const symbol of exportedTypes.toSorted((a, b) => rank(a) - rank(b)))
    if (!items.has(giveName(symbol))) visitNamed(symbol, 'out');
  return [...items].map(([name, { uses, traits }]) => ({
    area: 'typescript',
    name,
    use: [...uses].toSorted().join(' ') as Item['use'],
    traits: [...traits],
  }));
}
