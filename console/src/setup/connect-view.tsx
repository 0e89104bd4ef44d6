// Leads from a sender to a handler. All that it shows is read from the service, so a reload continues at the same step.
import { useEffect } from 'preact/hooks';
import type { ItemsClient, SetupEntry, SetupList } from '../../../client/index.ts';
import { manualPath } from '../../../src/features/status/manual-links.ts';
import { problemsOfService } from '../overview/problems.ts';
import { useStatus } from '../overview/use-status.ts';
import { ownSegments, rooted } from '../root.ts';
import { eventsPath, go } from '../router.ts';
import { useSession } from '../session.ts';
import { senderName } from '../sources/source-texts.ts';
import { choicesOf } from '../spaces.tsx';
import { Loaded } from '../ui/loaded.tsx';
import { Empty, Heading, Notice } from '../ui/parts.tsx';
import { useData } from '../use-data.ts';
import { AddressStep, hasSecret } from './address-step.tsx';
import type { Apply } from './apply.ts';
import { EventStep } from './event-step.tsx';
import { HandlerStep } from './handler-step.tsx';
import { schemeOf } from './modes.ts';
import { PostCommand } from './post-command.tsx';
import { unlessChanged } from './push-address.ts';
import { WATCHED_MS } from './endpoint-answer.tsx';
import { ChosenSender, NewSender } from './sender-step.tsx';
import { Step } from './step.tsx';
import { isOfSender } from './test-event.tsx';
import { Failure, useChange } from './use-change.tsx';
import { connectPath, entryIn, isOwn, WithSetup } from './use-setup.tsx';

const TITLES = ['Choose the sender', 'Give it the URL', 'Receive the first event', 'Connect your handler'] as const;
const SHOWN_EVENTS = 3;
const SHOWN_UNFINISHED = 3;
const STATUS_EVERY_MS = 10_000;

/** The first page of a service without sources and events is this one. */
export function useFirstVisit(): void {
  const { client, access } = useSession();
  async function isEmpty(signal: AbortSignal): Promise<boolean> {
    if (ownSegments().length > 0 || !access.may.setup || choicesOf(access).length > 0) return false;
    if ((await client.sources({ signal })).some(isOwn)) return false;
    return (await client.events({ limit: 1, signal })).events.length === 0;
  }
  useEffect(() => {
    const stop = new AbortController();
    isEmpty(stop.signal).then(
      (is) => is && ownSegments().length === 0 && go(connectPath(), 'replace'),
      () => {},
    );
    return () => stop.abort();
  }, []);
}

export function ConnectView({ name }: { readonly name: string | null }) {
  return (
    <div class="stack narrow centred">
      <Heading
        title="Connect a sender"
        help="docs/console.md#connect-a-sender"
        about="Its webhooks are verified, saved once, and delivered to your handler until it has accepted them."
      />
      <DeploymentProblems />
      {name === null && <PostFromProgram />}
      <WithSetup>
        {(list) => (name === null ? <FirstStep list={list} /> : <LaterSteps list={list} name={name} />)}
      </WithSetup>
    </div>
  );
}

function PostFromProgram() {
  const { needsKey } = useSession().access;
  return (
    <details class="card offer">
      <summary>
        <b>Post from a program</b> <span class="muted">instead, with nothing to configure</span>
      </summary>
      <div class="stack">
        <p>
          {needsKey ? (
            <>
              Set <code>ITEMS_API_KEY</code> to an API key with the scope <code>items:write</code>, and run:
            </>
          ) : (
            'Run this command:'
          )}
        </p>
        <PostCommand />
        <p>
          The event then appears under <a href={eventsPath()}>Events</a>. Give each program{' '}
          <a href={rooted(manualPath('docs/api.md#api-keys'))}>its own API key</a>, so that the console can tell them
          apart.
        </p>
      </div>
    </details>
  );
}

/** This is the first page of a new service, and some faults, such as a full disk, must be fixed before it gets events. */
function DeploymentProblems() {
  const problems = problemsOfService(useStatus(STATUS_EVERY_MS).value ?? null);
  return (
    <>
      {problems
        .filter(({ kind, name }) => kind === 'setup' && name === null)
        .map(({ text }) => (
          <Notice key={text} tone="bad">
            {text}
          </Notice>
        ))}
    </>
  );
}

function FirstStep({ list }: { readonly list: SetupList }) {
  const unfinished = list.sources.filter(({ problem }) => problem?.code === 'secret-missing');
  return (
    <>
      {unfinished.slice(0, SHOWN_UNFINISHED).map((one) => (
        <Unfinished key={one.name} {...one} />
      ))}
      <Step number={1} title={TITLES[0]}>
        <NewSender list={list} unfinished={unfinished} />
      </Step>
      {TITLES.slice(1).map((title, index) => (
        <Step key={title} number={index + 2} title={title} />
      ))}
    </>
  );
}

function Unfinished({ name, etag }: SetupEntry) {
  const { setup } = useSession().client;
  const change = useChange();
  const remove = (apply: Apply) =>
    apply((call) => setup.delete('sources', name, { ...call, ...unlessChanged(etag) }), {
      title: `Delete ${name}?`,
      verb: 'Delete',
    });
  return (
    <>
      <Notice tone="info">
        <div class="row wide">
          The source {name} has no secret yet, so it rejects every webhook.
          <a href={connectPath(name)}>Continue with it</a>
          <button class="button" onClick={() => change.run(remove)}>
            Delete it…
          </button>
        </div>
      </Notice>
      <Failure error={change.error} />
      {change.dialog}
    </>
  );
}

/** By the clock of the service. A source that is older than the history counts from its last change. */
async function creationOf(client: ItemsClient, { name, changedAt }: SetupEntry, signal: AbortSignal): Promise<string> {
  const { changes } = await client.setup.history({ kind: 'sources', name, limit: 100, signal });
  return changes.find(({ action }) => action === 'created')?.at ?? changedAt ?? '';
}

function LaterSteps({ list, name }: { readonly list: SetupList; readonly name: string }) {
  const source = entryIn(list, 'sources', name);
  if (source?.origin === 'stored') return <Steps list={list} source={source} />;
  return (
    <div class="card">
      <Empty icon="search" title="No stored source has this name">
        <a href={connectPath()}>Choose a sender</a>
      </Empty>
    </div>
  );
}

function Steps({ list, source }: { readonly list: SetupList; readonly source: SetupEntry }) {
  const { client } = useSession();
  const { name } = source;
  const created = useData(name, (signal) => creationOf(client, source, signal), null);
  const since = created.value;
  async function load(signal: AbortSignal) {
    if (since === undefined) return undefined;
    const [{ events }, sources] = await Promise.all([
      client.events({ source: name, since, limit: SHOWN_EVENTS, signal }),
      client.sources({ signal }),
    ]);
    return { since, events, state: sources.find((one) => one.name === name) };
  }
  const arrived = useData(`${name} ${since}`, load, WATCHED_MS);
  const scheme = schemeOf(source.entry);
  const isKnown = list.senders.includes(scheme) && scheme !== 'standard-webhooks';
  const sender = isKnown ? senderName(scheme) : 'the sender';
  return (
    <Loaded data={{ value: arrived.value, error: created.error ?? arrived.error }}>
      {(loaded) => (
        <>
          <Step number={1} title={TITLES[0]} isDone>
            <ChosenSender list={list} source={source} sender={isKnown ? sender : null} />
          </Step>
          <Step number={2} title={TITLES[1]} isDone={hasSecret(source)}>
            <AddressStep
              source={source}
              sender={sender}
              isConnected={loaded.events.some(isOfSender) || (loaded.state?.lastEventAt ?? '') > loaded.since}
            />
          </Step>
          <Step number={3} title={TITLES[2]} isDone={loaded.events.length > 0}>
            {hasSecret(source) && <EventStep source={source} {...loaded} />}
          </Step>
          <HandlerStep title={TITLES[3]} {...{ list, source, sender }} since={loaded.since} events={loaded.events} />
        </>
      )}
    </Loaded>
  );
}
