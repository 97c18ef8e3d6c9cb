import type { Cluster, Indexes, Keyspaces, Schemas } from '@holdfast/control';
import { FlowControl } from '../base/flow/flow-control.ts';
import { IdempotencyKeys } from '../base/retry/idempotent-writes.ts';
import { AdminRoutes } from '../http/admin-routes.ts';
import { CoordinationRoutes } from '../http/coordination-routes.ts';
import type { RestOptions } from '../http/rest-options.ts';
import { RestCluster } from '../http/rest-cluster.ts';
import { RestCoordination } from '../http/rest-coordination.ts';
import { RestIndexes } from '../http/rest-indexes.ts';
import { RestKeyspaces } from '../http/rest-keyspaces.ts';
import { RestLists } from '../http/rest-lists.ts';
import { RestSchemas } from '../http/rest-schemas.ts';
import { RestStatements } from '../http/rest-statements.ts';
import { RestTransport } from '../http/rest-transport.ts';
import { Access } from './access.ts';
import {
  ACCESS,
  CLUSTER,
  INDEXES,
  KEYSPACES,
  MIGRATIONS,
  SCHEMAS,
  WEBHOOKS,
} from './arguments/generated/signatures.ts';
import { checked } from './arguments/signature.ts';
import { Client } from './client.ts';
import { Migrations } from './migrations.ts';
import { Webhooks } from './webhooks.ts';

/** A client that is connected to gateways over HTTP. It can also manage what only gateways know. */
export class GatewayClient extends Client {
  /** API keys and usage. */
  readonly access: Access;
  /** The URLs to which queues push their messages. */
  readonly webhooks: Webhooks;
  /** Numbered SQL files, and their history. */
  readonly migrations: Migrations;

  /** Use `connect` or `open`. @internal */
  constructor(
    options: RestOptions,
    defaultHolder?: string,
    flow = new FlowControl(options, options.random, options.observer),
  ) {
    const { clock, random, isolatesCalls } = options;
    // Proxies may repeat any write when its connection ends, so each one needs a key.
    const rest = new RestTransport(options, flow, new IdempotencyKeys(random));
    const adminRoutes = new AdminRoutes(rest.routes, random);
    const coordinationRoutes = new CoordinationRoutes(rest.routes, random);
    super({
      transport: rest,
      random,
      isolatesCalls,
      defaultHolder,
      cluster: checked<Cluster>(new RestCluster(clock, adminRoutes), CLUSTER),
      keyspaces: checked<Keyspaces>(new RestKeyspaces(adminRoutes), KEYSPACES),
      indexes: checked<Indexes>(new RestIndexes(adminRoutes), INDEXES),
      schemas: checked<Schemas>(new RestSchemas(adminRoutes), SCHEMAS),
      statements: new RestStatements(rest, random),
      lists: new RestLists(rest.routes, random),
      coordination: new RestCoordination(coordinationRoutes),
    });
    this.access = checked(new Access(adminRoutes), ACCESS);
    this.webhooks = checked(new Webhooks(coordinationRoutes), WEBHOOKS);
    this.migrations = checked(new Migrations(coordinationRoutes, rest.migrations), MIGRATIONS);
  }
}
