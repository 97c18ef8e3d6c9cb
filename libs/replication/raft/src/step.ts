import { unreachable } from '@holdfast/io';
import { type RaftCore } from './core.ts';
import {
  handlePreVoteRequest,
  handlePreVoteResponse,
  handleVoteRequest,
  handleVoteResponse,
} from './election.ts';
import {
  handleAppendRequest,
  handleHeartbeatRequest,
  handleSnapshotRequest,
  handleTimeoutNow,
} from './follower.ts';
import { type Message, MessageKind } from './message.ts';
import { wake } from './quiescence.ts';
import { handleReadIndexRequest, handleReadIndexResponse } from './reads.ts';
import { handleAppendResponse, handleHeartbeatResponse } from './replication.ts';
import { becomeFollower, isSticky } from './role.ts';

/** A message from a peer. Messages to other nodes, of old terms, or from non-members change nothing. */
export function step(core: RaftCore, message: Message): void {
  const { settings } = core;
  if (message.to !== settings.id || message.group !== settings.group || message.from === settings.id) return;
  if (settings.clock !== undefined) settings.clock.observe(message.clock);
  if (message.term < core.term) return answerOldTerm(core, message);
  if (core.quiet) wake(core);
  if (message.term > core.term && !enterTerm(core, message)) return;
  switch (message.kind) {
    case MessageKind.appendRequest:
      return handleAppendRequest(core, message);
    case MessageKind.appendResponse:
      if (core.role === 'leader') handleAppendResponse(core, message);
      return;
    case MessageKind.heartbeatRequest:
      return handleHeartbeatRequest(core, message);
    case MessageKind.heartbeatResponse:
      if (core.role === 'leader') handleHeartbeatResponse(core, message);
      return;
    case MessageKind.voteRequest:
      return handleVoteRequest(core, message);
    case MessageKind.voteResponse:
      return handleVoteResponse(core, message);
    case MessageKind.preVoteRequest:
      return handlePreVoteRequest(core, message);
    case MessageKind.preVoteResponse:
      return handlePreVoteResponse(core, message);
    case MessageKind.snapshotRequest:
      return handleSnapshotRequest(core, message);
    case MessageKind.readIndexRequest:
      return handleReadIndexRequest(core, message);
    case MessageKind.readIndexResponse:
      return handleReadIndexResponse(core, message);
    case MessageKind.timeoutNow:
      return handleTimeoutNow(core);
    default:
      unreachable(message.kind, 'unknown message kind');
  }
}

/** A higher term (paper 5.1). Returns false when the message must be ignored. */
function enterTerm(core: RaftCore, message: Message): boolean {
  switch (message.kind) {
    case MessageKind.preVoteRequest:
      return !isSticky(core) || isOfLeader(core, message);
    case MessageKind.preVoteResponse:
      // A grant has the term of this node's planned campaign; a rejection has the sender's term.
      if (message.reject) becomeFollower(core, message.term, 0);
      return true;
    case MessageKind.voteRequest:
      if (message.context !== 1 && isSticky(core) && !isOfLeader(core, message)) return false;
      becomeFollower(core, message.term, 0);
      return true;
    case MessageKind.appendRequest:
    case MessageKind.heartbeatRequest:
    case MessageKind.snapshotRequest:
      becomeFollower(core, message.term, message.from);
      return true;
    default:
      becomeFollower(core, message.term, 0);
      return true;
  }
}

/** A leader that campaigns for a higher term has stepped down, so there is nothing to protect it from. */
function isOfLeader(core: RaftCore, message: Message): boolean {
  return core.leader === message.from;
}

/**
 * The sender has an old term. The response informs a deposed leader or a failed candidate of the current term, so that
 * it becomes a follower. With pre-votes it would not learn the term otherwise.
 */
function answerOldTerm(core: RaftCore, message: Message): void {
  const { from, index } = message;
  switch (message.kind) {
    case MessageKind.appendRequest:
    case MessageKind.heartbeatRequest:
    case MessageKind.snapshotRequest:
      // The response contains no information about this log. The sender may lead this term when it arrives, so it must
      // allow a match anywhere up to `index`.
      return answerLater(
        core,
        core.message(MessageKind.appendResponse, from, core.term, index, 0, true, index, 0),
      );
    case MessageKind.preVoteRequest:
      return refuseVote(core, MessageKind.preVoteResponse, message);
    case MessageKind.voteRequest:
      return refuseVote(core, MessageKind.voteResponse, message);
    default:
      return;
  }
}

function refuseVote(core: RaftCore, kind: MessageKind, { from, index }: Message): void {
  answerLater(core, core.message(kind, from, core.term, index, core.log.commitTerm, true, 0, 0));
}

/** The term must be durable before it is sent. */
function answerLater(core: RaftCore, message: Message): void {
  core.messagesAfterPersist.push(message);
}
