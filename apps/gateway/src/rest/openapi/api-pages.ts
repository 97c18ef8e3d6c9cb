import { API_PAGE_OPTIONS, cacheResponses } from '@holdfast/http';
import type { NestFastifyApplication } from '@nestjs/platform-fastify';
import { type OpenAPIObject, SwaggerModule } from '@nestjs/swagger';
import { apiDocument } from './api-document.ts';

/** Serves `/openapi.json` and the page `/docs`, which are generated on the first request. */
export function addApiPages(app: NestFastifyApplication, version: string): void {
  cacheResponses(app.getHttpAdapter().getInstance(), ['/openapi.json', '/openapi.yaml']);
  SwaggerModule.setup(
    'docs',
    app,
    () => apiDocument(version, '/') as unknown as OpenAPIObject,
    API_PAGE_OPTIONS,
  );
}
