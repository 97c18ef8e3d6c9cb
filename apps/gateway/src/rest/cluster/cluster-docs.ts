import { type Json, oneOf, text } from '@holdfast/http/openapi';

const ID: Json = { type: 'integer' };

export const CLUSTER_SCHEMAS: Readonly<Record<string, Json>> = {
  ClusterStatus: {
    type: 'object',
    required: ['members', 'ranges', 'formats'],
    properties: {
      members: {
        type: 'array',
        items: {
          type: 'object',
          required: ['id', 'address', 'state', 'connected'],
          properties: {
            id: ID,
            address: text,
            state: oneOf('voter', 'joining', 'leaving'),
            drained: { type: 'boolean', description: 'It leads no ranges, and gets no new replicas.' },
            connected: { type: 'boolean', description: 'The gateway has a connection to the node.' },
            relayedVia: {
              ...ID,
              description: 'Id of the node through which that connection goes. Absent when it is direct.',
            },
          },
        },
      },
      ranges: {
        type: 'array',
        items: {
          type: 'object',
          required: ['id', 'leader'],
          properties: {
            id: ID,
            leader: { ...ID, description: 'Id of the node that leads it; 0 when none does.' },
          },
        },
      },
      removed: {
        type: 'array',
        items: ID,
        description: 'Ids of former members, which are never used again. Absent while there are none.',
      },
      clockOffsetMs: {
        type: 'integer',
        description:
          'How far the wall clock of the gateway is ahead of the cluster, in milliseconds. Absent within 30 seconds, and before its first write.',
      },
      lacksMajority: {
        type: 'boolean',
        description: 'Set when no majority of the nodes responds: the members are those of one node.',
      },
      formats: {
        type: 'integer',
        description:
          'The newest formats in use, as a protocol version. Nodes without this version cannot return.',
      },
    },
  },
};
