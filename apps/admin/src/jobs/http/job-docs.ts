import { type Json, problem } from '@holdfast/http/openapi';

export const PROBLEMS: Json = {
  401: problem('The token is missing or invalid.'),
  503: problem('The cluster does not answer; see `outcome`.'),
};
export const CHANGE_PROBLEMS: Json = {
  ...PROBLEMS,
  400: problem('The request is malformed.'),
  403: problem('The token does not grant what the job does.'),
  409: problem('The state of the job does not allow this, or another caller was faster.'),
};
export const MISSING: Json = { 404: problem('There is none, or the caller may not see it.') };

export const listSchema = (name: string, items: Json, more: Json = {}): Json => ({
  type: 'object',
  required: [name],
  properties: { [name]: { type: 'array', items }, ...more },
});
