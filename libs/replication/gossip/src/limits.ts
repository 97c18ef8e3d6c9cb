/** Between two probes of a member, in milliseconds: the protocol period of SWIM. */
export const PROBE_MS = 1000;
/** Members that probe another one on request. */
export const RELAYS = 3;
/** While there is news, it is sent to this many members each `SPREAD_MS`, in addition to what probes carry. */
export const SPREAD_TO = 3;
export const SPREAD_MS = 200;
/** Between two comparisons of all claims with another member, in milliseconds. `SPREAD_MS` after a new member. */
export const COMPARE_MS = 10_000;
/** Facts of one member, in bytes. */
export const FACTS_BYTES_MAX = 1024;
/** Claims that a probe or an answer carries. */
export const CLAIMS_CARRIED_MAX = 16;
/** Members of a cluster, removed ones not included. */
export const MEMBERS_MAX = 10_000;
/** A longer gap between two ticks, in milliseconds, is a pause of this process. */
export const PAUSE_MS_MIN = 500;
