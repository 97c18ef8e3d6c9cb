import type { IncomingHttpHeaders } from 'node:http';
import type { Fence } from '@holdfast/client';
import { fromJsonForm } from '@holdfast/coordination';
import { parameter, text } from '@holdfast/http/openapi';
import { decodeUtf8 } from '@holdfast/io';
import { HoldfastError } from '@holdfast/wire';
import type { z } from 'zod';
import { readMember } from '../../core/json-body.ts';
import { percentDecoded } from '../../core/percent-encoding.ts';
import { single } from '../../core/request-options.ts';
import { fenceSchema, integerText, leaseIdSchema } from './coordination-schema.ts';

export const LEASE = parameter(
  'header',
  'Holdfast-Lease',
  'Attaches the key to this lease, so that it is deleted when the lease ends.',
  {
    type: 'integer',
    minimum: 1,
  },
);
export const FENCE = parameter(
  'header',
  'Holdfast-Fence',
  'The write is applied only while this grant holds its lock: `name=nightly, token=42`, with the name percent-encoded. ' +
    'Add `keyspace=…` for a lock of another keyspace, and `is_election=true` for an election. Needs the right to read the name.',
  text,
);

const leaseHeaderSchema = integerText(leaseIdSchema);
const FENCE_MEMBER = /^(keyspace|name|is_election|token)=(\S+)$/;

/** `Holdfast-Lease`. @throws HoldfastError `HF_BAD_REQUEST` */
export function readLease(headers: IncomingHttpHeaders): number | undefined {
  const header = headers['holdfast-lease'];
  return header === undefined ? undefined : readMember(leaseHeaderSchema, header, ['Holdfast-Lease']);
}

/** `Holdfast-Fence` of a write to `keyspace`. @throws HoldfastError `HF_BAD_REQUEST` */
export function readFence(headers: IncomingHttpHeaders, keyspace: string): Fence | undefined {
  const header = single(headers['holdfast-fence'], 'Holdfast-Fence');
  if (header === undefined) return undefined;
  const members: Record<string, unknown> = {};
  for (const part of header.split(',')) {
    const [, name = '', encoded = ''] = FENCE_MEMBER.exec(part.trim()) ?? [];
    const bytes = percentDecoded(encoded, 0, encoded.length, encoded.length);
    const value = typeof bytes === 'string' ? undefined : decodeUtf8(bytes);
    if (name === '' || name in members || value === undefined) {
      const detail = 'Holdfast-Fence must be one fence, such as "name=nightly, token=42"';
      throw new HoldfastError('HF_BAD_REQUEST', { detail });
    }
    const isLiteral = name !== 'name' && name !== 'keyspace' && /^(?:0|[1-9]\d*|true|false)$/.test(value);
    members[name] = isLiteral ? JSON.parse(value) : value;
  }
  return toFence(readMember(fenceSchema, members, ['Holdfast-Fence']), keyspace);
}

/** @param keyspace that of a fence which names none */
export function toFence(json: z.output<typeof fenceSchema>, keyspace: string): Fence {
  return { ...fromJsonForm(json), keyspace: json.keyspace ?? keyspace };
}
