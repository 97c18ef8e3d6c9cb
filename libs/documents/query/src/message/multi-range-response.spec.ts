import { utf8 } from '@holdfast/io';
import { expect, it } from 'vitest';
import { decodeJointAnswer, encodeJointAnswer } from './multi-range-response.ts';
import type { PageAnswer } from './page-response.ts';

it('carries the pages of many ranges, nearly all of them empty', () => {
  const nothing = { rows: [], groups: [], resume: undefined, plan: undefined, isSorted: true };
  const empty: PageAnswer = { ...nothing, cost: { entries: 0, rows: 0, bytes: 0, steps: 0 } };
  const full: PageAnswer = {
    ...empty,
    rows: [{ order: Uint8Array.of(1, 2), text: '{"n":1}' }],
    cost: { entries: 1, rows: 1, bytes: 9, steps: 0.5 },
  };
  const costly = { ...empty, isSorted: false, cost: { entries: 900, rows: 2, bytes: 5, steps: 1 } };
  const pages = [empty, { ...empty, isSorted: false }, undefined, full, costly];
  const bytes = encodeJointAnswer({ pages, since: undefined });
  expect(decodeJointAnswer(bytes)).toEqual({ pages, since: undefined });
  const since = 2 ** 52 + 1;
  expect(decodeJointAnswer(encodeJointAnswer({ pages, since }))).toEqual({ pages, since });
  const many = Array.from({ length: 100 }, () => empty);
  expect(encodeJointAnswer({ pages: many, since: undefined })).toHaveLength(500);
  expect(() => decodeJointAnswer(bytes.subarray(0, bytes.length - 1))).toThrow('cut off');
  expect(() => decodeJointAnswer(utf8('ab'))).toThrow('cut off');
});
