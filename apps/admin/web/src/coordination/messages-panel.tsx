import type { MessageState } from '@holdfast/client';
import { useSignal } from '@preact/signals';
import { useEffect, useRef } from 'preact/hooks';
import type { ListMessagesResult } from '@holdfast/transport/http-api';
import { type Action, keyspacePath } from '../api/action.ts';
import { request } from '../api/request.ts';
import { useResource } from '../api/resource.ts';
import { maySome } from '../api/rights.ts';
import { navigate } from '../app/address.ts';
import { indentedJson } from '../data/value-forms.ts';
import { CodeEditor } from '../editor/code-editor.tsx';
import { ActionButton } from '../parts/action-button.tsx';
import { filter, toQuery } from '../parts/filters.tsx';
import { DURATION } from '../parts/form-values.ts';
import { Field, FormButton } from '../parts/form.tsx';
import { dateTime, NOTHING, quantity } from '../parts/format.ts';
import { splitElements, splitMembers } from '../parts/json-text.ts';
import { Modal } from '../parts/modal.tsx';
import { Facts, Loaded, Panel, Problem } from '../parts/page.tsx';
import { Table } from '../parts/table.tsx';

const MESSAGES_MAX = 20;
const POLL_MS = 3000;

const STATES: Readonly<Record<MessageState, { readonly label: string; readonly noun: string }>> = {
  ready: { label: 'Ready', noun: 'ready messages' },
  delayed: { label: 'Delayed', noun: 'delayed messages' },
  blocked: { label: 'Blocked', noun: 'messages that wait for their group' },
  in_flight: { label: 'In flight', noun: 'messages in flight' },
  dead: { label: 'Dead letters', noun: 'dead letters' },
};
const ALL_STATES = Object.keys(STATES) as readonly MessageState[];

interface Message extends Readonly<ListMessagesResult['messages'][number]> {
  /** A JSON text. */
  readonly body: string;
}

interface MessagePage {
  readonly messages: readonly Message[];
  readonly cursor?: string;
}

interface QueueProps {
  readonly keyspace: string;
  readonly queue: string;
}

/** Bodies stay texts, so that no number is rounded. */
async function readPage(path: string, signal: AbortSignal): Promise<MessagePage> {
  const text = await (await request(path, { signal })).text();
  const messages = splitElements(splitMembers(text)?.get('messages') ?? '').map((json) => ({
    ...(JSON.parse(json) as Message),
    body: splitMembers(json)?.get('body') ?? '',
  }));
  return { ...(JSON.parse(text) as MessagePage), messages };
}

function queuePath({ keyspace, queue }: QueueProps): string {
  return `${keyspacePath(keyspace)}/queues/${encodeURIComponent(queue)}`;
}

/** The messages of one queue in the state that the address names. */
export function MessagesPanel(props: QueueProps) {
  const state = ALL_STATES.find((one) => one === filter('state')) ?? 'ready';
  const tabs = useRef<HTMLDivElement>(null);
  // The list of queues above it can be longer than the window.
  useEffect(() => tabs.current?.scrollIntoView({ block: 'center' }), []);
  return (
    <Panel
      title={`Messages of ${props.queue}`}
      actions={maySome('write', props.keyspace) && <QueueActions {...props} />}
    >
      <div class="tools" ref={tabs}>
        <div class="segments" role="group" aria-label="State of the messages">
          {ALL_STATES.map((one) => (
            <button
              key={one}
              type="button"
              aria-pressed={one === state}
              onClick={() => navigate({ state: one })}
            >
              {STATES[one].label}
            </button>
          ))}
        </div>
      </div>
      <MessageList key={state} {...props} state={state} />
    </Panel>
  );
}

function QueueActions(props: QueueProps) {
  const { queue } = props;
  const text = `This permanently deletes all messages of the queue ${queue}, including dead letters and those in flight.`;
  const repeat = (result: unknown, sent: Action): Action | undefined =>
    (result as { readonly is_complete: boolean }).is_complete ? undefined : sent;
  return (
    <>
      <ActionButton
        class="destroy"
        action={{ method: 'POST', path: `${queuePath(props)}:purge` }}
        findNext={repeat}
        question={{ title: `Purge the queue ${queue}?`, text, action: 'Purge', typed: queue }}
      >
        Purge …
      </ActionButton>
      <ActionButton
        class="destroy"
        action={{ method: 'DELETE', path: queuePath(props) }}
        findNext={repeat}
        onDone={() => filter('queue') === queue && navigate({ queue: undefined, state: undefined })}
        question={{
          title: `Delete the queue ${queue}?`,
          text: `${text} It also forgets the deduplication ids. The next message creates the queue again.`,
          action: 'Delete',
          typed: queue,
        }}
      >
        Delete queue …
      </ActionButton>
    </>
  );
}

function MessageList({ state, ...props }: QueueProps & { readonly state: MessageState }) {
  const cursor = filter('cursor');
  const query = toQuery({ state, limit: String(MESSAGES_MAX), cursor });
  const page = useResource(`${queuePath(props)}:messages?${query}`, { read: readPage, pollMs: POLL_MS });
  /** It stays open when the message leaves the list. */
  const opened = useRef<Message | undefined>(undefined);
  const openedId = filter('message');
  if (opened.current?.id !== openedId) opened.current = page.data?.messages.find(({ id }) => id === openedId);
  const isMissing = openedId !== undefined && opened.current === undefined && page.data !== undefined;
  const problem = useSignal('');
  const report = (result: unknown): void => {
    const { ids, is_changed: isChanged = ids?.length === 1 } = result as {
      ids?: string[];
      is_changed?: boolean;
    };
    problem.value = isChanged ? '' : 'Nothing was done: the message has left this state meanwhile.';
  };
  const isFirst = cursor === undefined;
  const Actions = state === 'dead' ? DeadLetterActions : WaitingActions;
  const hasActions = state !== 'in_flight' && maySome('write', props.keyspace);
  return (
    <>
      <Problem text={problem.value} />
      {isMissing && <Problem text={`The message ${openedId} has left this page.`} />}
      {opened.current !== undefined && (
        <MessageDialog message={opened.current} onClose={() => navigate({ message: undefined })} />
      )}
      <Loaded resource={page}>
        {({ messages, cursor: next }) => (
          <>
            {hasActions && state === 'dead' && messages.length > 1 && (
              <PageActions
                {...props}
                ids={messages.map(({ id }) => id)}
                onDone={(text) => (problem.value = text)}
              />
            )}
            <Table
              label={`List of ${STATES[state].noun}`}
              rows={messages}
              idOf={({ id }) => id}
              empty={
                next === undefined
                  ? `There are no ${isFirst ? '' : 'further '}${STATES[state].noun}.`
                  : 'This page is empty, but there are further ones.'
              }
              columns={[
                { title: 'Id', cell: ({ id }) => <code>{id}</code> },
                {
                  title: 'Body',
                  kind: 'wrap',
                  cell: ({ body, group }) => (
                    <>
                      <code class="clamped">{body}</code>
                      {group !== undefined && <small class="quiet-text">Group {group}</small>}
                    </>
                  ),
                },
                {
                  title: state === 'in_flight' ? 'Times out' : state === 'dead' ? 'Enqueued' : 'Due',
                  cell: (message) => dateTime(message.due_at_ms ?? message.enqueued_at_ms),
                },
                {
                  title: 'Attempts',
                  kind: 'number',
                  cell: (one) => `${one.attempts} of ${one.max_attempts}`,
                },
                { title: 'Last error', kind: 'wrap', cell: ({ error }) => error ?? NOTHING },
                {
                  title: 'Actions',
                  kind: 'actions',
                  cell: (message) => (
                    <>
                      <button type="button" onClick={() => navigate({ message: message.id })}>
                        Open
                      </button>
                      {hasActions && <Actions {...props} id={message.id} onDone={report} />}
                    </>
                  ),
                },
              ]}
            />
            {(!isFirst || next !== undefined) && (
              <div class="buttons">
                <button type="button" disabled={isFirst} onClick={() => navigate({ cursor: undefined })}>
                  First messages
                </button>
                <button
                  type="button"
                  disabled={next === undefined}
                  onClick={() => navigate({ cursor: next })}
                >
                  Next messages
                </button>
              </div>
            )}
          </>
        )}
      </Loaded>
    </>
  );
}

function MessageDialog({ message, onClose }: { readonly message: Message; readonly onClose: () => void }) {
  const {
    id,
    body,
    group,
    attempts,
    max_attempts: attemptsMax,
    enqueued_at_ms: enqueuedAtMs,
    error,
  } = message;
  return (
    <Modal title={`Message ${id}`} isWide onClose={onClose}>
      <Facts
        facts={{
          Enqueued: dateTime(enqueuedAtMs),
          Attempts: `${attempts} of ${attemptsMax}`,
          Group: group ?? NOTHING,
        }}
      />
      {error !== undefined && <p class="problem">Last error: {error}</p>}
      <CodeEditor label="Body" language="json" text={indentedJson(body)} />
      <div class="buttons">
        <button type="button" onClick={onClose}>
          Close
        </button>
      </div>
    </Modal>
  );
}

interface MessageProps extends QueueProps {
  readonly id: string;
  readonly onDone: (result: unknown) => void;
}

function post(props: QueueProps, verb: string, body: object): Action {
  return { method: 'POST', path: `${queuePath(props)}:${verb}`, body };
}

function WaitingActions({ id, onDone, ...props }: MessageProps) {
  return (
    <>
      <FormButton
        button="Reschedule …"
        title={`Reschedule the message ${id}`}
        submit="Reschedule"
        toAction={(values) => post(props, 'reschedule', { id, delay_ms: values.durationMs('delay') })}
        onDone={onDone}
      >
        {() => (
          <Field
            label="Due in"
            name="delay"
            required
            format={DURATION}
            hint="Counted from now: 0s, 15m, 12h or 30d."
          />
        )}
      </FormButton>
      <ActionButton
        class="destroy"
        action={post(props, 'cancel', { id })}
        onDone={onDone}
        question={{
          title: 'Cancel this message?',
          text: `This permanently deletes the message ${id} of the queue ${props.queue}, unless a worker has received it.`,
          action: 'Delete message',
        }}
      >
        Cancel …
      </ActionButton>
    </>
  );
}

function toIds(json: unknown): readonly string[] {
  return (json as { readonly ids: readonly string[] }).ids;
}

/** The dead letters that a request has named, and its response has not. */
function listRest(result: unknown, { body }: Action): readonly string[] {
  return toIds(body).filter((id) => !toIds(result).includes(id));
}

/** For the dead letters on display, so that none that arrives during the question is affected. */
function PageActions({
  ids,
  onDone,
  ...props
}: QueueProps & { readonly ids: readonly string[]; readonly onDone: (problem: string) => void }) {
  const letters = quantity(ids.length, 'dead letter');
  const report = (result: unknown, sent: Action): void => {
    const { length } = listRest(result, sent);
    const missed = length === 1 ? '1 was no longer a dead letter' : `${length} were no longer dead letters`;
    onDone(length === 0 ? '' : `Done for ${ids.length - length} of ${letters}. ${missed}.`);
  };
  /** One request redrives only so many bytes. */
  const continueWithRest = (result: unknown, sent: Action): Action | undefined => {
    const rest = listRest(result, sent);
    return rest.length > 0 && toIds(result).length > 0 ? { ...sent, body: { ids: rest } } : undefined;
  };
  return (
    <div class="buttons">
      <ActionButton
        action={post(props, 'redrive', { ids })}
        findNext={continueWithRest}
        onDone={report}
        question={{
          title: `Redrive ${letters}?`,
          text: `The messages of this page return to the queue ${props.queue} with all their attempts.`,
          action: 'Redrive',
        }}
      >
        Redrive all {ids.length} …
      </ActionButton>
      <ActionButton
        class="destroy"
        action={post(props, 'discard', { ids })}
        onDone={report}
        question={{
          title: `Discard ${letters}?`,
          text: `This permanently deletes the dead letters of this page from the queue ${props.queue}.`,
          action: 'Discard',
        }}
      >
        Discard all {ids.length} …
      </ActionButton>
    </div>
  );
}

function DeadLetterActions({ id, onDone, ...props }: MessageProps) {
  return (
    <>
      <ActionButton
        action={post(props, 'redrive', { ids: [id] })}
        onDone={onDone}
        question={{
          title: 'Redrive this message?',
          text: `The message returns to the queue ${props.queue} with all its attempts, and a worker will process it again.`,
          action: 'Redrive',
        }}
      >
        Redrive …
      </ActionButton>
      <ActionButton
        class="destroy"
        action={post(props, 'discard', { ids: [id] })}
        onDone={onDone}
        question={{
          title: 'Discard this message?',
          text: `This permanently deletes the dead letter ${id} of the queue ${props.queue}.`,
          action: 'Discard',
        }}
      >
        Discard …
      </ActionButton>
    </>
  );
}
