/** The number of rows or keys that cost as much as one operation, by what is done with them. */
export const PER_OPERATION = {
  /** Rows of a listing or of a query's result. */
  returned: 100,
  /** Counting a key is cheaper than returning its row. */
  counted: 1000,
  /** Stored rows, or versions of them, that nodes read for a request, returned or not. */
  read: 1000,
} as const;
