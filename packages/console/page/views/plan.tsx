/** What a draft would change, what the cluster would do about it, and what to beware of. */
import type { ConsoleStatus, Plan, PlanStep } from '@systole/api/console';
import type { ComponentChildren, JSX } from 'preact';
import { progressOf } from '../open-draft.ts';
import { lengthOf } from '../times.ts';
import { Command, Folded, Sign, type Tone } from './common.tsx';
import { Difference } from './difference.tsx';

export const PlanView = ({ plan }: { readonly plan: Plan }): JSX.Element => {
  const own = plan.steps.filter(({ isAnyway }) => !isAnyway);
  const others = plan.steps.filter(({ isAnyway }) => isAnyway);
  return (
    <>
      <Part name={own.length > 1 ? `Would happen: ${own.length} steps` : 'Would happen'}>
        {plan.effect !== undefined && <p>{plan.effect}</p>}
        {own.length === 0 ? (
          <p>{plan.refusal === undefined ? 'No service would be started, stopped or moved.' : 'No steps are shown.'}</p>
        ) : (
          <Steps steps={own} />
        )}
      </Part>
      {plan.findings.length > 0 && (
        <Part name="Beware">
          <Findings findings={plan.findings} />
        </Part>
      )}
      {plan.difference !== '' && (
        <Part name="Difference">
          <Difference text={plan.difference} />
        </Part>
      )}
      {others.length > 0 && (
        <details>
          <summary>Happens anyway: {others.length}</summary>
          <Steps steps={others} />
        </details>
      )}
      <Part name="In a shell">
        <Command text={plan.command} />
      </Part>
    </>
  );
};

export const Findings = ({ findings }: Pick<Plan, 'findings'>): JSX.Element => (
  <ul class="plain">
    {findings.map(({ level, text, advice }) => (
      <li key={text}>
        <Sign tone={level === 'error' ? 'bad' : 'warn'} /> {text}. <span class="quiet">{advice}</span>
      </li>
    ))}
  </ul>
);

const Part = ({ name, children }: { readonly name: string; readonly children: ComponentChildren }): JSX.Element => (
  <section>
    <h3>{name}</h3>
    {children}
  </section>
);

const tones: Readonly<Record<ReturnType<typeof progressOf>, Tone>> = { waits: 'note', runs: 'warn', done: 'good' };
const words: Readonly<Record<ReturnType<typeof progressOf>, string>> = { waits: '', runs: 'now', done: 'done' };

/** With a status, how far each is. */
export const Steps = ({
  steps,
  status,
}: {
  readonly steps: readonly PlanStep[];
  readonly status?: ConsoleStatus;
}): JSX.Element => (
  <Folded>
    {steps.map((step) => {
      const progress = status === undefined ? undefined : progressOf(step, status);
      return (
        <li key={step.text}>
          <Sign tone={progress === undefined ? (step.disturbs ? 'warn' : 'note') : tones[progress]} /> {step.text}
          {progress === undefined
            ? step.outageMs !== undefined && <div class="quiet why">down for about {lengthOf(step.outageMs)}</div>
            : words[progress] !== '' && <span class="quiet"> {words[progress]}</span>}
          {progress === undefined && step.why !== undefined && (
            <details class="why">
              <summary>Why?</summary>
              {step.why.map((sentence) => (
                <p key={sentence}>{sentence}</p>
              ))}
            </details>
          )}
        </li>
      );
    })}
  </Folded>
);
