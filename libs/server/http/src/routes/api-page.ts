import { existsSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

/**
 * The published package has the files of Swagger UI beside its bundles. It does not depend on `swagger-ui-dist`, whose
 * dependency `@scarf/scarf` reports every installation.
 */
const PACKED_FILES = fileURLToPath(new URL('./swagger-ui', import.meta.url));

/** The options of `SwaggerModule.setup` for the page `/docs` and the API document. */
export const API_PAGE_OPTIONS = {
  jsonDocumentUrl: 'openapi.json',
  yamlDocumentUrl: 'openapi.yaml',
  ...(existsSync(PACKED_FILES) && { customSwaggerUiPath: PACKED_FILES }),
} as const;
