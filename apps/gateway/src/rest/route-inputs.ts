import { RouteInputs } from '@holdfast/http';
import { PATHS } from './openapi/api-document.ts';

export const ROUTE_INPUTS = new RouteInputs(PATHS);
