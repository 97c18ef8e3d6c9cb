import { type Json, problem } from '@holdfast/http/openapi';

/** Responses of every route that needs a right. */
export const ACCESS_PROBLEMS: Json = {
  401: problem('The token is missing or invalid.'),
  403: problem('The token does not grant this.'),
  429: problem('The token has exceeded its limits.'),
};
