/** The dialog of an action: its preview, then its progress, then its outcome. */
import type { Draft } from '@systole/api';
import type { Hello } from '@systole/api/console';
import { Undo2 } from 'lucide';
import type { ComponentChildren, JSX } from 'preact';
import { useContext, useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { type ActionFlow, progressOf, type Proposal, type Stage } from '../action-flow.ts';
import { onSignedInElsewhere } from '../api.ts';
import { StaleContext, useCluster } from '../cluster.ts';
import { verbatim } from '../components/fields.tsx';
import { Icon } from '../components/icon.tsx';
import { ErrorMessage } from '../components/layout.tsx';
import { StatusLine } from '../components/status.tsx';
import { Message, Output } from '../components/text.tsx';
import { durationOf, listOf } from '../format.ts';
import { inConsoleTerms } from '../model/service-form.ts';
import { proceduresOf } from '../model/services.ts';
import { useBackButton } from '../router.ts';
import { PlanPreview, Steps } from './plan.tsx';
import { SignInForm } from './sign-in-form.tsx';

interface Props {
  readonly flow: ActionFlow;
  readonly signInMethods: Hello['signIn'];
  /** Offers the other nodes while the connection is lost. */
  readonly banner: ComponentChildren;
  readonly open: (proposal: Proposal) => void;
  readonly close: () => void;
}

export function ActionDialog({ flow, signInMethods, banner, open, close }: Props): JSX.Element {
  const { stage, proposal } = flow;
  const { node } = useCluster().status;
  const isStale = useContext(StaleContext);
  const dialog = useRef<HTMLDialogElement>(null);
  const heading = useRef<HTMLHeadingElement>(null);
  const [wasEscaped, setWasEscaped] = useState(false);
  useLayoutEffect(() => {
    dialog.current?.showModal();
    // Never focus Apply: a keystroke meant for the page must not trigger the action.
    heading.current?.focus();
  }, []);
  const isSimulation = proposal !== undefined && 'whatIf' in proposal.draft;
  const isUndecided = !isSimulation && (stage.at === 'preview' || stage.at === 'signIn');
  const dismiss = (): void => dialog.current?.close();
  useBackButton(dismiss);
  const isLost = isStale && 'sent' in stage;
  return (
    <dialog
      ref={dialog}
      aria-labelledby="action-title"
      onClose={close}
      onCancel={(event) => {
        // A single stray Escape must not discard a preview that the user has been reading.
        if (!isUndecided || wasEscaped) return;
        event.preventDefault();
        setWasEscaped(true);
      }}
    >
      <div class="dialog-header">
        <h2 id="action-title" tabIndex={-1} ref={heading}>
          {flow.label.replace(/…$/, '')}
        </h2>
        {stage.at === 'preview' && (
          <p class="muted">
            {isSimulation ? 'This is a simulation. Nothing is changed.' : 'Preview. Nothing has changed yet.'}
          </p>
        )}
      </div>
      <div class="dialog-body">
        {stage.at === 'planning' && (
          <p role="status" class="muted">
            Calculating the plan…
          </p>
        )}
        {stage.at === 'refused' && <ErrorMessage text={inConsoleTerms(stage.problem, proposal?.options)} />}
        {stage.at === 'preview' && stage.notice !== undefined && <ErrorMessage text={stage.notice} />}
        {stage.at === 'preview' && <PlanPreview plan={stage.plan} options={proposal?.options ?? []} />}
        {stage.at === 'signIn' && (
          <>
            <ErrorMessage text={stage.problem} />
            <SignInForm methods={signInMethods} onDone={() => void flow.apply()} />
          </>
        )}
        {stage.at === 'submitted' && !isLost && (
          <p role="status">
            {stage.isLost
              ? `No response from ${node} yet. Retrying; the action will not be applied twice.`
              : 'Applying…'}
          </p>
        )}
        {stage.at === 'working' && !isLost && <Progress stage={stage} />}
        {stage.at === 'finished' && <Finished stage={stage} />}
        {isLost && (
          <>
            <p role="status">The outcome is unknown until {node} or another node responds.</p>
            {banner}
          </>
        )}
        {wasEscaped && isUndecided && <p role="status">Press Escape again to cancel.</p>}
      </div>
      {stage.at === 'preview' && !isSimulation ? (
        <Confirmation
          key={stage.plan.name}
          flow={flow}
          name={stage.plan.name}
          refusal={isStale ? `lost connection to ${node}` : stage.plan.refusal}
          onCancel={dismiss}
        />
      ) : (
        <div class="dialog-footer">
          <div class="actions">
            {stage.at === 'refused' && stage.isForceable === true && proposal !== undefined && (
              <ContinueAnyway proposal={proposal} open={open} />
            )}
            {stage.at === 'finished' && stage.undo !== undefined && <Undo draft={stage.undo} open={open} />}
            <button type="button" class={stage.at === 'finished' ? 'button primary' : 'button'} onClick={dismiss}>
              {stage.at === 'signIn' || stage.at === 'planning' ? 'Cancel' : 'Close'}
            </button>
          </div>
        </div>
      )}
    </dialog>
  );
}

const Undo = ({ draft, open }: { readonly draft: Draft } & Pick<Props, 'open'>): JSX.Element => (
  <button type="button" class="button" onClick={() => open({ label: 'Undo', draft })}>
    <Icon of={Undo2} /> Undo
  </button>
);

/** Opens the preview again, with the refusal as a warning. */
function ContinueAnyway({ proposal, open }: { readonly proposal: Proposal } & Pick<Props, 'open'>): JSX.Element | null {
  const { draft } = proposal;
  if (!('service' in draft)) return null;
  return (
    <button
      type="button"
      class="button danger"
      onClick={() => open({ ...proposal, draft: { ...draft, isForced: true } })}
    >
      Continue anyway…
    </button>
  );
}

interface ConfirmationProps {
  readonly flow: ActionFlow;
  /** What the user must type to confirm. */
  readonly name: string | undefined;
  readonly refusal: string | undefined;
  readonly onCancel: () => void;
}

function Confirmation({ flow, name, refusal, onCancel }: ConfirmationProps): JSX.Element {
  const [typed, setTyped] = useState('');
  // A new session may be allowed to do what this one is not.
  useEffect(() => onSignedInElsewhere(() => void flow.plan()), []);
  const isReady = refusal === undefined && (name === undefined || typed.trim() === name);
  const isDestructive = name !== undefined || flow.proposal?.isDestructive === true;
  return (
    <form
      class="dialog-footer"
      onSubmit={(event) => {
        event.preventDefault();
        if (isReady) void flow.apply();
      }}
    >
      {refusal !== undefined && (
        <div id="refusal">
          <StatusLine tone="warning">
            <Message text={`cannot apply: ${refusal}`} />
          </StatusLine>
        </div>
      )}
      {name !== undefined && refusal === undefined && (
        <label>
          <span>
            This action is destructive. To confirm, type <strong>{name}</strong>
          </span>
          <input value={typed} {...verbatim} onInput={(event) => setTyped(event.currentTarget.value)} />
        </label>
      )}
      <div class="actions">
        <button type="button" class="button" onClick={onCancel}>
          Cancel
        </button>
        <button
          class={isDestructive ? 'button primary danger' : 'button primary'}
          disabled={!isReady}
          {...(refusal === undefined ? {} : { 'aria-describedby': 'refusal' })}
        >
          Apply
        </button>
      </div>
    </form>
  );
}

interface StageProps<At extends Stage['at']> {
  readonly stage: Extract<Stage, { readonly at: At }>;
}

function Progress({ stage: { sent, steps, waitsFor } }: StageProps<'working'>): JSX.Element {
  const { status } = useCluster();
  const { done = 0, pending, running = [] } = status.transition;
  const actions = running.map(({ operation, resource = '', node = '' }) => `${operation} ${resource} on ${node}`);
  const step = waitsFor ?? proceduresOf(status).find(({ runId }) => runId === sent.runId)?.step;
  return (
    <>
      <div role="status" class="callout busy">
        <StatusLine tone="busy">
          <Message
            text={step ?? (actions.length === 0 ? 'Waiting for the cluster…' : `Running: ${listOf(actions, 5)}`)}
          />
          {pending !== undefined && <progress max={done + pending} value={done} aria-label="Steps done" />}
        </StatusLine>
      </div>
      <Steps steps={steps} progressOf={(one) => (waitsFor === undefined ? progressOf(one, status) : 'pending')} />
      <p class="muted">
        The cluster continues if you close this dialog.
        {sent.runId !== undefined && ' The Services page then shows the result, on every node.'}
      </p>
    </>
  );
}

function Finished({ stage: { steps, outcome, tookMs } }: StageProps<'finished'>): JSX.Element {
  const { isFulfilled, isUnknown, text, warnings, findings = [], answer } = outcome;
  const tone = isFulfilled ? 'ok' : 'warning';
  const done = tookMs === undefined ? 'Done' : `Done in ${durationOf(tookMs)}`;
  return (
    <>
      <div role="status" class={`callout ${tone}`}>
        <StatusLine tone={tone}>
          <strong>{isFulfilled ? done : isUnknown === true ? 'Outcome unknown' : 'Not successful'}</strong>
        </StatusLine>
      </div>
      {text !== undefined && <ErrorMessage text={text} />}
      {answer !== undefined && <p class="lines">{answer}</p>}
      {warnings.map((warning) => (
        <StatusLine key={warning} tone="warning">
          <Message text={warning} />
        </StatusLine>
      ))}
      {findings.map(({ level, text: problem, cause, output }) => (
        <div key={problem} class="stack">
          <StatusLine tone={level === 'error' ? 'error' : 'warning'}>
            <Message text={cause === undefined ? problem : `${problem}: ${cause}`} />
          </StatusLine>
          {output !== undefined && <Output label="Last output" lines={output} />}
        </div>
      ))}
      {steps.length > 0 && (
        <details>
          <summary>Planned steps</summary>
          <Steps steps={steps} />
        </details>
      )}
    </>
  );
}
