import { describeModules } from '@holdfast/http';
import { type ApiDocument, type Json, openApiDocument, type Paths } from '@holdfast/http/openapi';
import { RESOURCE_MODULES } from '../admin-module.ts';

const API = describeModules(RESOURCE_MODULES);

/** The operations of all controllers. */
export const PATHS: Paths = API.paths;

/** The API of the admin app, generated from the controllers. */
export function adminDocument(version: string): ApiDocument & Json {
  return openApiDocument({
    title: 'Holdfast admin',
    description: 'Jobs, schedules, backups and the state of the nodes of a Holdfast cluster.',
    version,
    server: '/',
    ...API,
  });
}
