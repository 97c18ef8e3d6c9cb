/** The owner of a schedule, a feed or a webhook. */
export interface OwnerInfo {
  /** The id of an API key, `root`, or the name of another principal. */
  readonly id: string;
  readonly tenant: string;
}
