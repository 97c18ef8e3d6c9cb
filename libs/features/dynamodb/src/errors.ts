/** The errors of the API, by the names under which the SDKs raise them. */
export type ErrorType =
  | 'AccessDeniedException'
  | 'ConditionalCheckFailedException'
  | 'ExpiredIteratorException'
  | 'IdempotentParameterMismatchException'
  | 'IncompleteSignatureException'
  | 'InternalServerError'
  | 'InvalidSignatureException'
  | 'LimitExceededException'
  | 'MissingAuthenticationTokenException'
  | 'ResourceInUseException'
  | 'ResourceNotFoundException'
  | 'SerializationException'
  | 'ThrottlingException'
  | 'TransactionCanceledException'
  | 'TrimmedDataAccessException'
  | 'UnknownOperationException'
  | 'UnrecognizedClientException'
  | 'ValidationException';

/** A refusal in the terms of DynamoDB. Applications match the messages of common errors, so those are part of the interface. */
export class DynamoDbError extends Error {
  readonly type: ErrorType;
  /** Further members of the response, such as `CancellationReasons`. */
  readonly members: object;

  constructor(type: ErrorType, message: string, members: object = {}) {
    super(message);
    this.type = type;
    this.members = members;
  }
}

/** A `ValidationException` with this message. */
export function invalid(message: string): DynamoDbError {
  return new DynamoDbError('ValidationException', message);
}

/** A `ValidationException` with the prefix that DynamoDB uses for the values of parameters. */
export function invalidParameter(problem: string): DynamoDbError {
  return invalid(`One or more parameter values were invalid: ${problem}`);
}

/** A `SerializationException`, for JSON that does not have the types of the request. */
export function malformed(message: string): DynamoDbError {
  return new DynamoDbError('SerializationException', message);
}

/** A `ResourceNotFoundException`. Operations on items give no detail, as in DynamoDB. */
export function notFound(detail?: string): DynamoDbError {
  const message = `Requested resource not found${detail === undefined ? '' : `: ${detail}`}`;
  return new DynamoDbError('ResourceNotFoundException', message);
}
