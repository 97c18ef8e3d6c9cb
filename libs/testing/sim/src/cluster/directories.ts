/** The directories of a node on its simulated disk. */

export const DATA_DIRECTORY = 'data';
/** Directory of the log, which has votes and entries. */
export const LOG_DIRECTORY = `${DATA_DIRECTORY}/log`;
export const TREE_DIRECTORY = `${DATA_DIRECTORY}/tree`;
/** Directory for sent and received snapshots. */
export const SCRATCH_DIRECTORY = `${DATA_DIRECTORY}/snapshots`;
/** Directory for the second copy of terms and votes. */
export const HARD_STATE_DIRECTORY = `${DATA_DIRECTORY}/hard-state`;
