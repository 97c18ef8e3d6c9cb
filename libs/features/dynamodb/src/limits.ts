/** The limits of the API. Sizes of items and keys are those that DynamoDB defines: see `sizeOfItem`. */

/** The body of a request, in bytes. */
export const REQUEST_BYTES_MAX = 16 * 1024 * 1024;
/**
 * The JSON values in the body of a request. Each attribute or element has two.
 *
 * This bounds the memory of the request.
 */
export const REQUEST_VALUES_MAX = 1_000_000;
/** The size of an item, in bytes. */
export const ITEM_BYTES_MAX = 400 * 1024;
/** The attributes and elements of an item, or of the placeholders of a request. It bounds the time for one item. A number counts once more for each 16 zeros that its exponent stands for. */
export const ITEM_VALUES_MAX = 131_072;
/** Nesting of lists and maps in an item. */
export const ITEM_DEPTH_MAX = 32;
/** Significant digits of a number. */
export const NUMBER_DIGITS_MAX = 38;
/** The length of one expression, in bytes. */
export const EXPRESSION_BYTES_MAX = 4096;
/** Nesting of parentheses in an expression. */
export const EXPRESSION_DEPTH_MAX = 150;
/** Operands on the right side of `IN`. */
export const IN_OPERANDS_MAX = 100;
/** Steps for evaluating the expressions of one request for one item. A step is one compared element, or 64 compared characters. A map, and each of its members, counts four. */
export const EVALUATION_STEPS_MAX = 1_000_000;
/** The items that one page of `Query` or `Scan` reads, and the records of `GetRecords`, in bytes. */
export const PAGE_BYTES_MAX = 1024 * 1024;
/** Keys of `BatchGetItem`. */
export const BATCH_GETS_MAX = 100;
/** The items in the response of `BatchGetItem`, in bytes. The other keys are returned as unprocessed. */
export const BATCH_GET_BYTES_MAX = 16 * 1024 * 1024;
/** Requests of `BatchWriteItem`. */
export const BATCH_WRITES_MAX = 25;
/** Items of a transaction. */
export const TRANSACTION_ITEMS_MAX = 100;
/** The items of a transaction together, in bytes. */
export const TRANSACTION_ITEM_BYTES_MAX = 4 * 1024 * 1024;
/** Global secondary indexes of a table. */
export const GLOBAL_INDEXES_MAX = 20;
/** Attributes in the partition key of a global index, and in its sort key. */
export const INDEX_KEY_ATTRIBUTES_MAX = 4;
/** Local secondary indexes of a table. */
export const LOCAL_INDEXES_MAX = 5;
/** Attributes that all indexes of a table name in their projections. */
export const PROJECTED_ATTRIBUTES_MAX = 100;
/** Tags of a table. */
export const TAGS_MAX = 50;
/** Streams of a table, including disabled ones. Enabling a further one deletes the oldest. */
export const TABLE_STREAMS_MAX = 4;
/** Keyspaces that a caller can see, beyond which only an administrator of the cluster can create tables. */
export const CALLER_TABLES_MAX = 2500;
