import { expect, it } from 'vitest';
import { isJsonType, isMediaType } from './media-type.ts';

it.each([
  ['application/json', true, true],
  ['model/gltf+json; v=2', true, true],
  ['text/plain; x=+json', true, false],
  ['json', false, false],
  ['text/plain ', false, false],
  ['text/plain;\tcharset=utf-8', false, false],
  ['application/pdf; name="résumé.pdf"', false, false],
])('%j is a media type: %s; JSON: %s', (type, isValid, isJson) => {
  expect([isMediaType(type), isJsonType(type)]).toEqual([isValid, isJson]);
});
