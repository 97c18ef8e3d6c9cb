// The three kinds of expressions of DynamoDB. `npm run gen -- dynamodb` writes generated/parser.ts, and syntax.ts has the types.
// No alternative parses a nested expression twice, so the time is linear in the length.

Condition = _ @Or _
Update = _ @Clause|1.., _| _
Projection = _ @Path|1.., Comma| _

Or = operands:And|1.., _ "OR"i !WordChar _| { return operands.length === 1 ? operands[0] : { kind: 'or', operands }; }
And = operands:Not|1.., _ "AND"i !WordChar _| { return operands.length === 1 ? operands[0] : { kind: 'and', operands }; }
Not = nots:("NOT"i !WordChar _)* operand:Primary {
  return nots.length % 2 === 0 ? operand : { kind: 'not', operand };
}

Primary
  = left:Operand test:(_ @Test)? !{ return test === null && left.kind !== 'call'; } {
      return test === null ? left : { kind: 'test', name: test[0], operands: [left, ...test[1]] };
    }
  / "(" _ operand:Or _ ")" { return { kind: 'group', operand }; }

Test
  = name:$("<>" / "<=" / ">=" / "=" / "<" / ">") _ right:Operand { return [name, [right]]; }
  / "BETWEEN"i !WordChar _ low:Operand _ "AND"i !WordChar _ high:Operand { return ['BETWEEN', [low, high]]; }
  / "IN"i _ "(" _ operands:Operand|1.., Comma| _ ")" { return ['IN', operands]; }

Clause
  = "SET"i !WordChar _ actions:Assignment|1.., Comma| { return { name: 'SET', actions }; }
  / "REMOVE"i !WordChar _ paths:Path|1.., Comma| { return { name: 'REMOVE', actions: paths.map((path) => ({ path })) }; }
  / name:$("ADD"i / "DELETE"i) !WordChar _ actions:Addition|1.., Comma| { return { name: name.toUpperCase(), actions }; }

Assignment = path:Path _ "=" _ operand:Sum { return { path, operand }; }
Addition = path:Path _ operand:Placeholder { return { path, operand }; }
Sum = left:Term right:(_ @[+-] _ @Term)? {
  return right === null ? left : { kind: 'call', name: right[0], operands: [left, right[1]] };
}
Term = Operand / "(" _ @Sum _ ")"

Operand
  = name:Word _ "(" _ operands:Operand|1.., Comma| _ ")" { return { kind: 'call', name, operands }; }
  / Placeholder
  / "(" _ @(Placeholder / Path) _ ")"
  / Path

Placeholder = name:$(":" WordChar+) { return { kind: 'value', name }; }
Path = first:Name rest:(_ "." _ @Name / _ "[" _ @Index _ "]")* { return { kind: 'path', steps: [first, ...rest] }; }
Name = $("#" WordChar+) / Word
Index = digits:$[0-9]|1..10| { return Number(digits); }
Word = !Keyword @$([a-zA-Z] WordChar*)
Keyword = ("AND"i / "OR"i / "NOT"i / "BETWEEN"i / "IN"i / "SET"i / "ADD"i / "DELETE"i) !WordChar
WordChar = [a-zA-Z0-9_]
Comma = _ "," _
_ = [ \t\r\n]*
