import { expect, it } from 'vitest';
import { ClusterError } from './cluster-error.ts';
import { findHint } from './hint.ts';

it('names the way out where the command line has one', () => {
  expect(findHint(new ClusterError({ code: 'HF_UNAUTHENTICATED' }))).toContain('HOLDFAST_TOKEN');
  expect(findHint(new ClusterError({ code: 'HF_KEYSPACE_NOT_FOUND' }))).toContain('keyspace create');
  expect(findHint(new ClusterError({ code: 'HF_KEY_NOT_FOUND' }))).toBeUndefined();
  expect(findHint(new Error('HF_UNAUTHENTICATED'))).toBeUndefined();
});
