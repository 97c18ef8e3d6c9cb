/** Generates the TypeScript SDK from docs/openapi.json. Packing and testing it do so; `npm run gen -- sdk` is for editors. */
import { copyFile, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { createClient } from '@hey-api/openapi-ts';

const ROOT = join(import.meta.dirname, '..', '..');
const GENERATED = join(ROOT, 'sdks', 'typescript', 'src', 'generated');

/** The SDK has no dependencies, so it has a copy. */
const EXACT_JSON = join(ROOT, 'libs', 'base', 'json', 'src', 'exact-json.ts');

interface Document {
  readonly paths: Readonly<
    Record<string, { readonly put: { readonly requestBody: { content: Record<string, object> } } }>
  >;
}

/** The API document, in which a value may also be given as what it is: this generator knows several media types. */
async function documentForTypeScript(): Promise<Record<string, unknown>> {
  const document = JSON.parse(await readFile(join(ROOT, 'docs', 'openapi.json'), 'utf8')) as Document;
  const { requestBody } = document.paths['/v1/keyspaces/{keyspace}/keys/{key}'].put;
  requestBody.content = {
    ...requestBody.content,
    'application/json': { schema: {} },
    'text/plain': { schema: { type: 'string' } },
  };
  return { ...document };
}

/** Writes the SDK's sources to a directory, which is emptied first. */
export async function generateTypeScript(directory: string): Promise<void> {
  await createClient({
    input: await documentForTypeScript(),
    output: { path: directory, module: { extension: '.js' } },
    plugins: ['@hey-api/client-fetch', '@hey-api/typescript', '@hey-api/sdk'],
    logs: { level: 'silent' },
  });
  await copyFile(EXACT_JSON, join(directory, 'exact-json.gen.ts'));
}

if (import.meta.main) await generateTypeScript(GENERATED);
