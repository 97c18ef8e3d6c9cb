/** The public members of both clients, from their sources, as `Class.member` with the names of its options. */
import { join } from 'node:path';
import ts from 'typescript';
import { runPython } from '../../framework/python.ts';

export type Surface = ReadonlyMap<string, readonly string[]>;

const ENTRY = join(import.meta.dirname, '..', '..', '..', 'libs', 'clients', 'client', 'src', 'index.ts');

export async function readPythonSurface(): Promise<Surface> {
  const classes = JSON.parse(await runPython(['tests/surface.py'])) as Record<
    string,
    Record<string, string[]>
  >;
  return new Map(
    Object.entries(classes).flatMap(([name, members]) =>
      Object.entries(members).map(([member, parameters]) => [`${name}.${member}`, parameters] as const),
    ),
  );
}

/** Everything with methods that can be reached from a client over HTTP, except through the members in `closed`. */
export function readTypeScriptSurface(closed: ReadonlySet<string>): Surface {
  const program = ts.createProgram([ENTRY], {
    strict: true,
    noEmit: true,
    target: ts.ScriptTarget.ESNext,
    module: ts.ModuleKind.NodeNext,
    allowImportingTsExtensions: true,
    customConditions: ['holdfast-source'],
    lib: ['lib.esnext.d.ts'],
    types: [],
  });
  const checker = program.getTypeChecker();
  const isOwn = (symbol: ts.Symbol | undefined): boolean =>
    symbol?.declarations?.some((node) => !node.getSourceFile().isDeclarationFile) === true;
  const listMembers = (type: ts.Type): ts.Symbol[] =>
    type.getProperties().filter((member) => isOwn(member) && isPublic(member));
  const listParts = (type: ts.Type): ts.Type[] => (type.isUnion() ? type.types.flatMap(listParts) : [type]);
  const surface = new Map<string, readonly string[]>();
  const seen = new Set<ts.Symbol>();

  function visit(found: ts.Type): void {
    for (const type of listParts(found)) {
      const symbol = type.getSymbol();
      if (symbol === undefined || symbol.name === 'AbortSignalLike') continue;
      if (!isOwn(symbol)) {
        if (['Promise', 'Array'].includes(symbol.name))
          visit(checker.getTypeArguments(type as ts.TypeReference)[0]);
        continue;
      }
      const isNamed = (symbol.flags & (ts.SymbolFlags.Class | ts.SymbolFlags.Interface)) !== 0;
      if (!isNamed || seen.has(symbol)) continue;
      seen.add(symbol);
      const declared = checker.getDeclaredTypeOfSymbol(symbol);
      // Plain results have no methods, not even inherited ones.
      if (declared.getProperties().some(({ flags }) => (flags & ts.SymbolFlags.Method) !== 0))
        for (const member of listMembers(declared)) visitMember(symbol.name.replace(/^Gateway/, ''), member);
    }
  }

  function visitMember(owner: string, member: ts.Symbol): void {
    const name = `${owner}.${member.name}`;
    const options = new Set<string>();
    surface.set(name, []);
    if (closed.has(name)) return;
    const type = checker.getTypeOfSymbol(member);
    visit(type);
    for (const signature of type.getCallSignatures()) {
      visit(signature.getReturnType());
      const given = signature.parameters.flatMap((parameter) => {
        const one = checker.getTypeOfSymbol(parameter);
        return checker.isTupleType(one) ? checker.getTypeArguments(one as ts.TypeReference) : [one];
      });
      for (const part of given.flatMap(listParts)) {
        for (const callback of part.getCallSignatures())
          for (const parameter of callback.parameters) visit(checker.getTypeOfSymbol(parameter));
        // Instances, such as a keyspace, and references to them are arguments, not options.
        if (part.getProperties().some(({ flags }) => (flags & ts.SymbolFlags.Method) !== 0)) continue;
        if (['Fence', 'Delivery', 'Statement'].includes(part.getSymbol()?.name ?? '')) continue;
        for (const option of listMembers(part)) options.add(option.name);
      }
    }
    surface.set(name, [...options]);
  }

  const entry = checker.getSymbolAtLocation(program.getSourceFile(ENTRY) as ts.Node) as ts.Symbol;
  const client = checker.tryGetMemberInModuleExports('GatewayClient', entry) as ts.Symbol;
  visit(checker.getDeclaredTypeOfSymbol(checker.getAliasedSymbol(client)));
  return surface;
}

function isPublic(member: ts.Symbol): boolean {
  return /^[a-z]/.test(member.name) && !member.getJsDocTags().some(({ name }) => name === 'internal');
}
