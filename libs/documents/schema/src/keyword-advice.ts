const ADVICE: readonly (readonly [keywords: RegExp, change: string])[] = [
  [/^nullable$/, 'write {"anyOf": [the schema, {"type": "null"}]}'],
  [/^additionalItems$/, 'remove it, or after "prefixItems" rename it to "items"'],
  [/^dependencies$/, 'move its members into "dependentRequired" and "dependentSchemas"'],
  [/^\$(?:dynamic|recursive)(?:Ref|Anchor)$/, 'use "$ref" and "$anchor"'],
  [
    /^(?:[gl][et]|multiple_of|max_digits|decimal_places|format(?:Exclusive)?M(?:in|ax)imum)$/,
    'use "minimum", "maximum" or "multipleOf" for a number, or "pattern" for a string',
  ],
  [/^x-/, 'remove it, or move its content into "$comment"'],
];

/** The change that makes a schema with this unknown keyword acceptable. */
export function adviseOnKeyword(keyword: string): string {
  return ADVICE.find(([keywords]) => keywords.test(keyword))?.[1] ?? 'remove it, or correct its name';
}
