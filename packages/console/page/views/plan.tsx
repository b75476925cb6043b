/** The preview of an action: what the cluster would do, warnings, the configuration diff, and the equivalent command. */
import type { Plan, PlanStep } from '@systole/api/console';
import type { ComponentChildren, JSX } from 'preact';
import type { Proposal, StepProgress } from '../action-flow.ts';
import { Diff } from '../components/diff.tsx';
import { ShortList } from '../components/layout.tsx';
import { StatusLine } from '../components/status.tsx';
import { Command, Message, Output } from '../components/text.tsx';
import { durationOf } from '../format.ts';
import { inConsoleTerms } from '../model/service-form.ts';

export function PlanPreview({ plan, options }: { readonly plan: Plan } & Pick<Proposal, 'options'>): JSX.Element {
  const own = plan.steps.filter(({ isAnyway }) => !isAnyway);
  const unrelated = plan.steps.filter(({ isAnyway }) => isAnyway);
  return (
    <>
      <Section title={own.length > 1 ? `Effect: ${own.length} steps` : 'Effect'}>
        {plan.effect !== undefined && <p>{plan.effect}</p>}
        {plan.dryRun !== undefined && <Output label="Dry run" lines={[plan.dryRun]} />}
        {own.length > 0 && <Steps steps={own} />}
        {own.length === 0 && plan.dryRun === undefined && (
          <p>{plan.refusal === undefined ? 'No service would be started, stopped or moved.' : 'No steps are shown.'}</p>
        )}
        {plan.caveats?.map((caveat) => (
          <StatusLine key={caveat} tone="warning">
            <Message text={caveat} />
          </StatusLine>
        ))}
      </Section>
      {plan.findings.length > 0 && (
        <Section title="Warnings">
          <Findings findings={plan.findings.map((one) => ({ ...one, text: inConsoleTerms(one.text, options) }))} />
        </Section>
      )}
      {plan.difference !== '' && (
        <Section title="Configuration changes">
          <Diff text={plan.difference} />
        </Section>
      )}
      {unrelated.length > 0 && (
        <details>
          <summary>Already planned without this action: {unrelated.length}</summary>
          <Steps steps={unrelated} />
        </details>
      )}
      <Section title="Equivalent command">
        <Command text={plan.command} />
      </Section>
      {plan.stackEntry !== undefined && <Output label="Entry in a stack file" lines={[plan.stackEntry]} />}
    </>
  );
}

export const Findings = ({ findings }: Pick<Plan, 'findings'>): JSX.Element => (
  <ul class="rows">
    {findings.map(({ level, text, advice }) => (
      <li key={text}>
        <StatusLine tone={level}>
          <Message text={text} />
          <div class="muted">
            <Message text={advice} />
          </div>
        </StatusLine>
      </li>
    ))}
  </ul>
);

const Section = ({
  title,
  children,
}: {
  readonly title: string;
  readonly children: ComponentChildren;
}): JSX.Element => (
  <section>
    <h3>{title}</h3>
    {children}
  </section>
);

const progressTones = { pending: 'neutral', running: 'busy', done: 'ok' } as const;

/** With `progressOf`, shows the progress of each step; without it, the expected downtime and the reasons. */
export const Steps = ({
  steps,
  progressOf,
}: {
  readonly steps: readonly PlanStep[];
  readonly progressOf?: (step: PlanStep) => StepProgress;
}): JSX.Element => (
  <ShortList>
    {steps.map((step) => {
      const progress = progressOf?.(step);
      return (
        <li key={step.text}>
          <StatusLine tone={progress === undefined ? (step.disturbs ? 'warning' : 'neutral') : progressTones[progress]}>
            <Message text={step.text} /> <span class="muted">{progress}</span>
            {progress === undefined && step.outageMs !== undefined && (
              <div class="muted">Expected downtime: about {durationOf(step.outageMs)}</div>
            )}
            {progress === undefined && step.why !== undefined && (
              <details class="muted">
                <summary>Why?</summary>
                {step.why.map((sentence) => (
                  <p key={sentence}>{sentence}</p>
                ))}
              </details>
            )}
          </StatusLine>
        </li>
      );
    })}
  </ShortList>
);
