/**
 * Writes the HTTP reference into the directory that the argument names. The script of Scalar is taken from its plugin
 * for Fastify, which serves it as one file; `@scalar/api-reference` would install 270 MB for the same file.
 */
import { cpSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import scalar from '@scalar/fastify-api-reference';
import fastify from 'fastify';

const [directory] = process.argv.slice(2);
await using server = fastify();
await server.register(scalar, { routePrefix: '/reference', configuration: { url: 'openapi.json' } });
const script = await server.inject('/reference/js/scalar.js');
if (script.statusCode !== 200) throw new Error(`Scalar responded with ${script.statusCode} for its script`);

cpSync(join(import.meta.dirname, 'http-reference.html'), join(directory, 'index.html'));
writeFileSync(join(directory, 'scalar.js'), script.rawPayload);
