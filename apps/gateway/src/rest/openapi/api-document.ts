import { describeModules } from '@holdfast/http';
import { type ApiDocument, type Json, openApiDocument, type Paths } from '@holdfast/http/openapi';
import { RESOURCE_MODULES } from '../resource-modules.ts';

const API = describeModules(RESOURCE_MODULES);

/** The operations of all controllers. */
export const PATHS: Paths = API.paths;

/** The address of the gateway of `npm start`. */
const LOCAL_GATEWAY = 'http://127.0.0.1:7700';

/**
 * The API as an OpenAPI 3.1 document, generated from the controllers.
 *
 * @param server the address of the API; gateways use `/`, which is valid at any address.
 */
export function apiDocument(version: string, server = LOCAL_GATEWAY): ApiDocument & Json {
  return openApiDocument({
    title: 'Holdfast',
    description: 'A distributed, fault-tolerant key-value store for plain HTTP and JSON.',
    version,
    server,
    ...API,
  });
}
