/** The dialog of an action: its preview, then its progress, then its outcome. */
import type { Hello, Plan } from '@systole/api/console';
import { Undo2 } from 'lucide';
import type { JSX } from 'preact';
import { useContext, useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { type ActionFlow, type Outcome, progressOf, type Proposal } from '../action-flow.ts';
import { onSignedInElsewhere } from '../api.ts';
import { StaleContext, useCluster } from '../cluster.ts';
import { verbatim } from '../components/fields.tsx';
import { Icon } from '../components/icon.tsx';
import { ErrorMessage } from '../components/layout.tsx';
import { StatusLine } from '../components/status.tsx';
import { Message, Output } from '../components/text.tsx';
import { durationOf, listOf } from '../format.ts';
import { Deploy } from './deploy.tsx';
import { PlanPreview, Steps } from './plan.tsx';
import { SignInForm } from './sign-in-form.tsx';

interface Props {
  readonly flow: ActionFlow;
  readonly signInMethods: Hello['signIn'];
  readonly open: (proposal: Proposal) => void;
  readonly close: () => void;
}

export function ActionDialog({ flow, signInMethods, open, close }: Props): JSX.Element {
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
  const isSimulation = 'whatIf' in proposal.draft;
  const isUndecided = !isSimulation && (stage.at === 'preview' || stage.at === 'signIn');
  const dismiss = (): void => dialog.current?.close();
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
          {proposal.label.replace(/…$/, '')}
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
        {stage.at === 'refused' && <ErrorMessage text={stage.problem} />}
        {stage.at === 'preview' && stage.notice !== undefined && <ErrorMessage text={stage.notice} />}
        {stage.at === 'preview' && <PlanPreview plan={stage.plan} />}
        {stage.at === 'signIn' && (
          <>
            <ErrorMessage text={stage.problem} />
            <SignInForm methods={signInMethods} onDone={() => void flow.apply()} />
          </>
        )}
        {stage.at === 'submitted' && (
          <p role="status">
            {stage.isLost
              ? `No response from ${node} yet. Retrying; the action will not be applied twice.`
              : 'Applying…'}
          </p>
        )}
        {stage.at === 'working' && <Progress plan={stage.plan} />}
        {(stage.at === 'deploying' || stage.at === 'deployed') && <Deploy stage={stage} />}
        {stage.at === 'finished' && <Finished plan={stage.plan} outcome={stage.outcome} />}
        {stage.at === 'finished' &&
          stage.outcome.problem === undefined &&
          'action' in proposal.draft &&
          proposal.draft.action === 'on' && (
            <p>{proposal.draft.node} joins the cluster when it has booted. This can take a few minutes.</p>
          )}
        {isStale && ['submitted', 'working', 'deploying'].includes(stage.at) && (
          <ErrorMessage text={`lost connection to ${node}; close this dialog to continue on another node`} />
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
            {stage.at === 'finished' && stage.outcome.undo !== undefined && (
              <Undo draft={stage.outcome.undo} open={open} />
            )}
            <button
              type="button"
              class={['finished', 'deployed'].includes(stage.at) ? 'button primary' : 'button'}
              onClick={dismiss}
            >
              {stage.at === 'signIn' || stage.at === 'planning' ? 'Cancel' : 'Close'}
            </button>
          </div>
        </div>
      )}
    </dialog>
  );
}

const Undo = ({ draft, open }: Pick<Proposal, 'draft'> & Pick<Props, 'open'>): JSX.Element => (
  <button type="button" class="button" onClick={() => open({ label: 'Undo', draft })}>
    <Icon of={Undo2} /> Undo
  </button>
);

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
  const isDestructive = name !== undefined || flow.proposal.isDestructive === true;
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

function Progress({ plan }: { readonly plan: Plan }): JSX.Element {
  const { status } = useCluster();
  const { done = 0, pending, running = [] } = status.transition;
  const actions = running.map(({ operation, resource = '', node = '' }) => `${operation} ${resource} on ${node}`);
  return (
    <>
      <div role="status" class="callout busy">
        <StatusLine tone="busy">
          {actions.length === 0 ? 'Waiting for the cluster…' : `Running: ${listOf(actions, 5)}`}
          {pending !== undefined && <progress max={done + pending} value={done} aria-label="Steps done" />}
        </StatusLine>
      </div>
      <Steps steps={plan.steps} progressOf={(step) => progressOf(step, status)} />
      <p class="muted">The cluster continues if you close this dialog.</p>
    </>
  );
}

function Finished({ plan, outcome }: { readonly plan: Plan; readonly outcome: Outcome }): JSX.Element {
  const { tookMs, problem, errors, answer, keptReason } = outcome;
  const tone = problem === undefined && errors.length === 0 ? 'ok' : 'warning';
  const result = `${errors.length === 0 ? 'Done' : 'Finished with errors'} in ${durationOf(tookMs)}`;
  return (
    <>
      <div role="status" class={`callout ${tone}`}>
        <StatusLine tone={tone}>
          <strong>{problem === undefined ? result : 'Not successful'}</strong>
        </StatusLine>
      </div>
      {problem !== undefined && <ErrorMessage text={problem} />}
      {answer !== undefined && <p>{answer}</p>}
      {errors.map(({ text, cause, output }) => (
        <div key={text} class="stack">
          <ErrorMessage text={cause === undefined ? text : `${text}: ${cause}`} />
          {output !== undefined && <Output label="Last output" lines={output} />}
        </div>
      ))}
      {keptReason !== undefined && <p>{keptReason}</p>}
      {plan.steps.length > 0 && (
        <details>
          <summary>Planned steps</summary>
          <Steps steps={plan.steps} />
        </details>
      )}
    </>
  );
}
