/** The dialog in which something is done: what it would do, then how far it is, then how it ended. */
import type { ConsoleStatus, Hello, Plan } from '@systole/api/console';
import type { JSX } from 'preact';
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import type { Ending, OpenDraft, Proposal } from '../open-draft.ts';
import { onSignedInElsewhere } from '../interface.ts';
import { lengthOf } from '../times.ts';
import { Sign, verbatim } from './common.tsx';
import { PlanView, Steps } from './plan.tsx';
import { SignInForm } from './sign-in-form.tsx';

interface Properties {
  readonly draft: OpenDraft;
  readonly status: ConsoleStatus;
  readonly ways: Hello['signIn'];
  /** Nobody would carry anything out. */
  readonly isSilent: boolean;
  readonly open: (proposal: Proposal) => void;
  readonly close: () => void;
}

export function DraftDialog({ draft, status, ways, isSilent, open, close }: Properties): JSX.Element {
  const { stage, proposal } = draft;
  const dialog = useRef<HTMLDialogElement>(null);
  const [isEscaped, setIsEscaped] = useState(false);
  const heading = useRef<HTMLHeadingElement>(null);
  useLayoutEffect(() => {
    dialog.current?.showModal();
    // Never on what acts: a key that was meant for the page before must not do it.
    heading.current?.focus();
  }, []);
  const isQuestion = 'whatIf' in proposal.draft;
  const isPlan = !isQuestion && (stage.at === 'shown' || stage.at === 'signIn');
  const end = (): void => dialog.current?.close();
  return (
    <dialog
      ref={dialog}
      aria-labelledby="draft"
      onClose={close}
      onCancel={(event) => {
        // Whoever planned something has thought about it: one key does not drop that.
        if (!isPlan || isEscaped) return;
        event.preventDefault();
        setIsEscaped(true);
      }}
    >
      <h2 id="draft" tabIndex={-1} ref={heading}>
        {proposal.label.replace(/…$/, '')}
      </h2>
      {stage.at === 'planning' && (
        <p role="status" class="quiet">
          The policy engine is asked…
        </p>
      )}
      {stage.at === 'refused' && <Problem text={stage.problem} />}
      {stage.at === 'shown' && (
        <>
          <p class="quiet">{isQuestion ? 'Only a question: nothing is changed.' : 'Nothing has changed yet.'}</p>
          {stage.notice !== undefined && <Problem text={stage.notice} />}
          <PlanView plan={stage.plan} />
          {!isQuestion && (
            <Decide
              key={stage.plan.name}
              plan={stage.plan}
              refusal={isSilent ? `${status.node} is silent` : stage.plan.refusal}
              again={() => void draft.plan()}
              act={() => void draft.act()}
              drop={end}
            />
          )}
        </>
      )}
      {stage.at === 'signIn' && (
        <>
          <Problem text={stage.problem} />
          <SignInForm ways={ways} done={() => void draft.act()} />
        </>
      )}
      {stage.at === 'ordered' && (
        <p role="status">
          {stage.isLost
            ? `${status.node} has not answered yet. It is asked whether this was done; it is not done twice.`
            : 'It is ordered…'}
        </p>
      )}
      {stage.at === 'working' && <Working plan={stage.plan} status={status} />}
      {stage.at === 'over' && <Over plan={stage.plan} ending={stage.ending} open={open} />}
      {isEscaped && isPlan && <p role="status">Nothing has changed yet. Escape once more drops this.</p>}
      {(stage.at !== 'shown' || isQuestion) && (
        <p class="acts">
          <button type="button" onClick={end}>
            {stage.at === 'signIn' || stage.at === 'planning' ? 'Drop it' : 'Close'}
          </button>
        </p>
      )}
    </dialog>
  );
}

const Problem = ({ text }: { readonly text: string }): JSX.Element => (
  <p role="alert" class="bad">
    {text}
  </p>
);

interface Decision {
  readonly plan: Plan;
  readonly refusal: string | undefined;
  readonly again: () => void;
  readonly act: () => void;
  readonly drop: () => void;
}

function Decide({ plan: { name }, refusal, again, act, drop }: Decision): JSX.Element {
  const [typed, setTyped] = useState('');
  // Another link may allow what this one does not.
  useEffect(() => onSignedInElsewhere(again), []);
  const isSure = name === undefined || typed.trim() === name;
  return (
    <form
      onSubmit={(event) => {
        event.preventDefault();
        if (isSure && refusal === undefined) act();
      }}
    >
      {refusal !== undefined && (
        <p id="refusal">
          <Sign tone="warn" /> It cannot be done: {refusal}.
        </p>
      )}
      {name !== undefined && refusal === undefined && (
        <label>
          This does harm. To go on, type the name <strong>{name}</strong>
          <input value={typed} {...verbatim} onInput={(event) => setTyped(event.currentTarget.value)} />
        </label>
      )}
      <p class="acts">
        <button
          class="act"
          disabled={!isSure || refusal !== undefined}
          {...(refusal === undefined ? {} : { 'aria-describedby': 'refusal' })}
        >
          Do it
        </button>
        <button type="button" onClick={drop}>
          Drop it
        </button>
      </p>
    </form>
  );
}

function Working({ plan, status }: { readonly plan: Plan; readonly status: ConsoleStatus }): JSX.Element {
  const { done = 0, pending, running = [] } = status.transition;
  const now = running.map(({ operation, resource = '', node = '' }) => `${operation} ${resource} on ${node}`);
  return (
    <>
      <Steps steps={plan.steps} status={status} />
      <p role="status">{now.length === 0 ? 'The cluster is at work…' : `Now: ${now.join(', ')}`}</p>
      {pending !== undefined && <progress max={done + pending} value={done} aria-label="Steps done" />}
      <p class="quiet">The cluster goes on by itself when this is closed.</p>
    </>
  );
}

interface Over {
  readonly plan: Plan;
  readonly ending: Ending;
  readonly open: (proposal: Proposal) => void;
}

function Over({ plan, ending: { tookMs, errors, answer, left, back }, open }: Over): JSX.Element {
  return (
    <>
      <p role="status" class="calm">
        <Sign tone="good" /> Done in {lengthOf(tookMs)}.
      </p>
      {answer !== undefined && <p>{answer}</p>}
      {errors.map(({ text, cause = '' }) => (
        <p key={text} role="alert">
          <Sign tone="bad" /> {text}. {cause}
        </p>
      ))}
      {left !== undefined && <p>{left}</p>}
      {back !== undefined && (
        <p class="acts">
          <button type="button" onClick={() => open({ label: 'Take it back', draft: back })}>
            Take it back
          </button>
        </p>
      )}
      {plan.steps.length > 0 && (
        <details>
          <summary>What was done</summary>
          <Steps steps={plan.steps} />
        </details>
      )}
    </>
  );
}
