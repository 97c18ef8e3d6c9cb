export {
  compareDecimals,
  type DecimalDigits,
  formatDecimal,
  isMultiple,
  parseDecimal,
  readDecimal,
  readShortNumber,
} from './decimal-digits.ts';
export {
  hasBigintJson,
  mayHaveLongNumber,
  parseExactJson,
  parseExactNumber,
  parseJson,
  parseJsonNumbers,
  parseVerbatimJson,
  stringifyExactJson,
} from './exact-json.ts';
export { findEnd, firstItem, listElements, listMembers, nextItem, skipComma, visitItems } from './items.ts';
export { JsonReader } from './json-reader.ts';
export {
  Char,
  findJsonProblem,
  findSyntaxProblem,
  isDigit,
  JSON_DEPTH_MAX,
  skipColon,
  skipPlain,
  skipPlainWords,
  skipSpace,
  skipString,
  skipValue,
  toWords,
} from './scanner.ts';
export { isPlainJson, skipDistinct } from './plain-json.ts';
export { SourceText } from './source-text.ts';
export { RawJson, type StrictJson, StrictParser } from './strict-parser.ts';
export { unescapeInto, unescapeString } from './unescape.ts';
export { ValueEnds } from './value-ends.ts';
