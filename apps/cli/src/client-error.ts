import { GatewayError, HoldfastError } from '@holdfast/client';
import { decodeUtf8 } from '@holdfast/io';
import { ClusterError } from './cluster-error.ts';

/** An error of the client library as commands print it: with the problem document of a gateway, if it has one. */
export function toClusterError(error: HoldfastError): ClusterError {
  const { code, detail, outcome, retryable, revision, info } = error;
  const exchange = toGatewayError(error);
  if (exchange?.status === 0)
    return new ClusterError({ status: 0, code: 'unreachable', detail, outcome, retryable: true });
  // The problem describes the last request only. The error describes the whole call, such as the part that was applied.
  if (exchange?.code === code && exchange.problem !== undefined)
    return new ClusterError({ ...exchange.problem, detail, outcome });
  const { index, keyspace, key } = error.conflict ?? {};
  const conflict = error.conflict && { index, keyspace, key: key && decodeUtf8(key) };
  const status = exchange?.status ?? info.status;
  return new ClusterError({
    status,
    title: info.title,
    detail,
    code,
    retryable,
    outcome,
    revision,
    conflict,
  });
}

/** Converts errors of the client library, and returns all others unchanged. */
export function printable(error: unknown): unknown {
  return error instanceof HoldfastError ? toClusterError(error) : error;
}

/** Whether the error concerns the connection or its token, and not the operation. */
export function isOfConnection(error: HoldfastError): boolean {
  if (error.code === 'HF_UNAUTHENTICATED' || error.code === 'HF_QUOTA_EXCEEDED') return true;
  const exchange = toGatewayError(error);
  return exchange !== undefined && exchange.problem === undefined;
}

function toGatewayError(error: HoldfastError): GatewayError | undefined {
  return [error, error.cause].find((one) => one instanceof GatewayError);
}
