export type { Verdict } from './claim.ts';
export { type Envelope, Gossip } from './gossip.ts';
