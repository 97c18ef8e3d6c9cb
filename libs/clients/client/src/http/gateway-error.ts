import { type ErrorCode, HoldfastError, type HoldfastErrorOptions } from '@holdfast/wire';

export const NO_RESPONSE = { status: 0 } as const;

/**
 * The failure of a request to a gateway, with its HTTP side. When an earlier attempt makes the outcome `unknown`, this
 * is the `cause` of the error.
 */
export class GatewayError extends HoldfastError {
  /** Of the response; 0: there was none. */
  readonly status: number;
  /** The problem document (RFC 9457), with `request_id`; undefined: the response had none. */
  readonly problem: Readonly<Record<string, unknown>> | undefined;

  constructor(
    code: ErrorCode,
    response: { readonly status: number; readonly problem?: GatewayError['problem'] },
    options: HoldfastErrorOptions,
  ) {
    super(code, options);
    this.status = response.status;
    this.problem = response.problem;
  }
}
