import { callerOf, type JwtTokens, readParameters } from '@holdfast/access';
import type { CallOptions, KeyspaceInfo, KeyspaceRepair, Keyspaces } from '@holdfast/client';
import type { KeyspacePurger } from '@holdfast/control';
import { HoldfastError, KEYSPACE_NAME_BYTES_MAX } from '@holdfast/wire';
import {
  Controller,
  Delete,
  Get,
  HttpCode,
  Inject,
  Param,
  Patch,
  Post,
  Query,
  Req,
  Res,
} from '@nestjs/common';
import type { FastifyReply, FastifyRequest } from 'fastify';
import { z } from 'zod';
import { readJsonBody } from '../json-body.ts';
import { deadlineOf } from '../request-options.ts';
import { JWTS, KEYSPACE_PURGER, KEYSPACES } from '../tokens.ts';
import { type ReplicasJson, replicasJson } from './replica-schema.ts';
import { keyspaceJson, keyspaceSettingsSchema, newKeyspaceSchema, settingsOf } from './keyspace-schema.ts';

/**
 * The longest retention that the administrator of a keyspace can set without rights on the cluster, in milliseconds. It is
 * the default of the nodes: all keyspaces share one tree, so a longer one keeps the old versions of all of them.
 */
export const TENANT_RETENTION_MS_MAX: number = 10 * 60 * 1000;

const BODY = { bytesMax: 16 * 1024 };
const PAGE_MAX = 1000;
const pageSchema = z.object({
  limit: z.coerce.number().int().min(1).max(PAGE_MAX).default(100),
  after: z.string().max(KEYSPACE_NAME_BYTES_MAX).optional(),
});

/** A hint for requests that were meant for a key. */
const DOTS = 'keys such as ".." are sent as base64url, with ?key_encoding=base64url';

type Described = ReturnType<typeof keyspaceJson>;

/**
 * `/v1/keyspaces`: created by administrators of the cluster, changed and deleted by administrators of the keyspace,
 * visible to every caller with a grant in it.
 */
@Controller('v1/keyspaces')
export class KeyspaceController {
  readonly #keyspaces: Keyspaces;
  readonly #purger: Pick<KeyspacePurger, 'wake'>;
  readonly #jwts: Pick<JwtTokens, 'settle'> | undefined;

  constructor(
    @Inject(KEYSPACES) keyspaces: Keyspaces,
    @Inject(KEYSPACE_PURGER) purger: Pick<KeyspacePurger, 'wake'>,
    @Inject(JWTS) jwts: Pick<JwtTokens, 'settle'> | undefined,
  ) {
    this.#keyspaces = keyspaces;
    this.#purger = purger;
    this.#jwts = jwts;
  }

  @Post()
  async create(
    @Req() request: FastifyRequest,
    @Res({ passthrough: true }) reply: FastifyReply,
  ): Promise<Described> {
    callerOf(request).permitCluster('admin');
    const { name, ...settings } = readJsonBody(request, newKeyspaceSchema, BODY);
    const info = await this.#keyspaces.create(name, settingsOf(settings), {
      deadlineMs: deadlineOf(request),
    });
    await this.#jwts?.settle(name);
    void reply.header('location', `/v1/keyspaces/${name}?settings`);
    return keyspaceJson(info);
  }

  @Get()
  async list(@Req() request: FastifyRequest, @Query() query: unknown): Promise<Record<string, unknown>> {
    const caller = callerOf(request);
    const { limit, after = '' } = readParameters(query, pageSchema);
    const all = await this.#keyspaces.list({ deadlineMs: deadlineOf(request) });
    const seen = all.filter((info) => info.name > after && caller.maySee(info));
    const page = seen.slice(0, limit);
    return {
      keyspaces: page.map((info) => keyspaceJson(info)),
      ...(seen.length > limit ? { next: page.at(-1)?.name } : {}),
    };
  }

  /** Requires `?settings`, because clients that remove dot segments send this request for the key `..`. */
  @Get(':name')
  async describe(
    @Req() request: FastifyRequest,
    @Param('name') name: string,
    @Query('settings') settings: unknown,
  ): Promise<Described> {
    const caller = callerOf(request);
    if (!caller.maySee({ name })) throw new HoldfastError('HF_KEYSPACE_NOT_FOUND');
    const info = await this.#known(name, { deadlineMs: deadlineOf(request) });
    if (!caller.maySee(info)) throw new HoldfastError('HF_KEYSPACE_NOT_FOUND');
    if (settings !== '' && settings !== 'true') {
      throw new HoldfastError('HF_BAD_REQUEST', {
        detail: `the settings of a keyspace are at ?settings; ${DOTS}`,
      });
    }
    return keyspaceJson(info);
  }

  /** The replicas of a leaderless keyspace. Their reports count all its keys. */
  @Get(':name/replicas')
  async replicas(@Req() request: FastifyRequest, @Param('name') name: string): Promise<ReplicasJson> {
    const caller = callerOf(request);
    caller.permitKeyspace('read', { name });
    const options = { deadlineMs: deadlineOf(request) };
    caller.permitKeyspace('read', await this.#known(name, options));
    return replicasJson(await this.#keyspaces.replicas(name, options));
  }

  /** Makes the replicas of a leaderless keyspace equal. */
  @Post(':name/repair')
  @HttpCode(200)
  async repair(@Req() request: FastifyRequest, @Param('name') name: string): Promise<KeyspaceRepair> {
    const caller = callerOf(request);
    caller.permitKeyspace('admin', { name });
    const options = { deadlineMs: deadlineOf(request) };
    caller.permitKeyspace('admin', await this.#known(name, options));
    return this.#keyspaces.repair(name, options);
  }

  @Patch(':name')
  async update(@Req() request: FastifyRequest, @Param('name') name: string): Promise<Described> {
    const caller = callerOf(request);
    caller.permitKeyspace('admin', { name });
    const settings = readJsonBody(request, keyspaceSettingsSchema, BODY);
    const options = { deadlineMs: deadlineOf(request) };
    const known = await this.#known(name, options);
    caller.permitKeyspace('admin', known);
    const retentionMsMax = Math.max(TENANT_RETENTION_MS_MAX, known.retentionMs);
    if ((settings.retention_ms ?? 0) > retentionMsMax && !caller.mayCluster('admin')) {
      const detail = `Only an administrator of the cluster can raise retention_ms above ${retentionMsMax}, because that keeps old versions of all keyspaces.`;
      throw new HoldfastError('HF_FORBIDDEN', { detail });
    }
    return keyspaceJson(await this.#keyspaces.update(name, settingsOf(settings), options));
  }

  /**
   * Requires `?confirm=<name>`, because clients that remove dot segments send this request for the key `..`. After the
   * response, the keyspace is inaccessible and its name is free; its values are removed in the background.
   */
  @Delete(':name')
  @HttpCode(202)
  async delete(
    @Req() request: FastifyRequest,
    @Param('name') name: string,
    @Query('confirm') confirm: unknown,
  ): Promise<Described> {
    const caller = callerOf(request);
    caller.permitKeyspace('admin', { name });
    if (confirm !== name) {
      throw new HoldfastError('HF_BAD_REQUEST', {
        detail: `deleting a keyspace deletes all its values: confirm with ?confirm=<name>; ${DOTS}`,
      });
    }
    const options = { deadlineMs: deadlineOf(request) };
    caller.permitKeyspace('admin', await this.#known(name, options));
    try {
      return keyspaceJson(await this.#keyspaces.delete(name, options));
    } finally {
      this.#purger.wake();
    }
  }

  /** @throws HoldfastError HF_KEYSPACE_NOT_FOUND. */
  async #known(name: string, options: CallOptions): Promise<KeyspaceInfo> {
    const info = await this.#keyspaces.describe(name, options);
    if (info === undefined) throw new HoldfastError('HF_KEYSPACE_NOT_FOUND');
    return info;
  }
}
