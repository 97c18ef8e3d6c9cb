import {
  type CheckedRows,
  type CheckOptions,
  type JsonSchema,
  type SchemaInfo,
  type Schemas,
  toSchemaText,
  type ViolationPage,
} from '@holdfast/control';
import { JsonReader } from '@holdfast/json';
import type { CallOptions } from '@holdfast/transport';
import { hasCode } from '@holdfast/wire';
import type { AdminRequest, AdminRoutes } from './admin-routes.ts';

/** As a gateway names the members. */
type Described<T extends CheckedRows> = Omit<T, 'invalidRows'> & { readonly invalid_rows: number };

/** The gateway applies the deadline to each range and to each page of rows. */
const STEPS = 6;

/** Schemas through a gateway: one request for each call. */
export class RestSchemas implements Schemas {
  readonly #routes: AdminRoutes;

  constructor(routes: AdminRoutes) {
    this.#routes = routes;
  }

  async set(keyspace: string, schema: JsonSchema, options: CallOptions = {}): Promise<SchemaInfo> {
    return await this.#ask(
      { method: 'PUT', target: buildPath(keyspace), body: toSchemaText(schema) },
      options,
    );
  }

  async describe(keyspace: string, options: CallOptions = {}): Promise<SchemaInfo | undefined> {
    try {
      return await this.#ask({ method: 'GET', target: buildPath(keyspace) }, options);
    } catch (error) {
      if (hasCode(error, 'HF_SCHEMA_NOT_FOUND')) return undefined;
      throw error;
    }
  }

  async delete(keyspace: string, options: CallOptions = {}): Promise<void> {
    const target = `${buildPath(keyspace)}?confirm=${encodeURIComponent(keyspace)}`;
    await this.#routes.ask({ method: 'DELETE', target, isEmpty: true, steps: STEPS }, options);
  }

  async validate(keyspace: string, options: CallOptions = {}): Promise<SchemaInfo> {
    return await this.#ask({ method: 'POST', target: `${buildPath(keyspace)}/validation` }, options);
  }

  async check(keyspace: string, { schema, after, ...options }: CheckOptions = {}): Promise<ViolationPage> {
    const cursor = after === undefined ? '' : `after=${encodeURIComponent(after)}`;
    const request: AdminRequest =
      schema === undefined
        ? { method: 'GET', target: `${buildPath(keyspace)}/violations${cursor && `?${cursor}`}` }
        : {
            method: 'PUT',
            target: `${buildPath(keyspace)}?dry_run=true${cursor && `&${cursor}`}`,
            body: toSchemaText(schema),
          };
    const page = await this.#routes.ask<Described<ViolationPage>>({ ...request, steps: STEPS }, options);
    return {
      rows: page.rows,
      invalidRows: page.invalid_rows,
      violations: page.violations,
      next: page.next,
    };
  }

  async #ask(request: AdminRequest, options: CallOptions): Promise<SchemaInfo> {
    let source = '';
    const inspect = (body: Uint8Array): void => {
      const reader = new JsonReader(body);
      reader.object((name) => {
        if (name === 'schema') source = reader.source();
      });
    };
    const described = await this.#routes.ask<Described<SchemaInfo>>(
      { ...request, inspect, steps: STEPS },
      options,
    );
    const { invalid_rows: invalidRows, ...info } = described;
    return { ...info, source, invalidRows };
  }
}

function buildPath(keyspace: string): string {
  return `/v1/keyspaces/${encodeURIComponent(keyspace)}/schema`;
}
