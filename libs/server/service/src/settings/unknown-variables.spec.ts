import { expect, it } from 'vitest';
import { unknownVariables } from './unknown-variables.ts';

it('names a misspelled variable, and the one that was meant', () => {
  expect(unknownVariables({ HOLDFAST_TLS_CERT_FIL: 'cert.pem', HOLDFAST_HTP_PORT: '7700' })).toEqual([
    'HOLDFAST_TLS_CERT_FIL: unknown variable, did you mean HOLDFAST_TLS_CERT_FILE?',
    'HOLDFAST_HTP_PORT: unknown variable, did you mean HOLDFAST_HTTP_PORT?',
  ]);
});

it('accepts variables of other programs, and what Kubernetes adds for a service called holdfast', () => {
  const ofService = {
    HOLDFAST_PORT: 'tcp://10.0.0.1:7700',
    HOLDFAST_PORT_7700_TCP: 'tcp://10.0.0.1:7700',
    HOLDFAST_PORT_7700_TCP_ADDR: '10.0.0.1',
    HOLDFAST_SERVICE_HOST: '10.0.0.1',
    HOLDFAST_SERVICE_PORT: '7700',
    HOLDFAST_SERVICE_PORT_HTTP: '7700',
    HOLDFAST_NODES_SERVICE_HOST: '10.0.0.2',
    HOLDFAST_NODES_PORT: 'tcp://10.0.0.2:7711',
  };
  const ofOthers = { HOLDFAST_URL: 'http://x', HOLDFAST_TOKEN_FILE: 'key', HOLDFAST_NODE_3_HTTP_PORT: '1' };
  expect(unknownVariables({ ...ofService, ...ofOthers, HOME: '/root' })).toEqual([]);
});

it('accepts the settings of a test suite that has started the server', () => {
  expect(unknownVariables({ HOLDFAST_TEST_PROPERTY_SEED: '7', HOLDFAST_TEST_SCALE: '1' })).toEqual([]);
});
