/** The progress and the result of a deploy, in the dialog of its action. */
import type { DeployProgress, PlanStep } from '@systole/api/console';
import type { JSX } from 'preact';
import type { Stage, StepProgress } from '../action-flow.ts';
import { StatusLine } from '../components/status.tsx';
import { Message, Output } from '../components/text.tsx';
import { durationOf } from '../format.ts';
import type { Tone } from '../model/states.ts';
import { Steps } from './plan.tsx';

type DeployStage = Extract<Stage, { readonly at: 'deploying' | 'deployed' }>;

export function Deploy({ stage }: { readonly stage: DeployStage }): JSX.Element {
  const { at, plan, progress } = stage;
  const { tone, title, text } = summaryOf(stage);
  const isOnly = plan.steps.length === 1;
  return (
    <>
      <div role="status" class={`callout ${tone}`}>
        <StatusLine tone={tone}>
          <strong>
            <Message text={title} />
          </strong>
          {text !== undefined && (
            <p>
              <Message text={text} />
            </p>
          )}
        </StatusLine>
      </div>
      {progress !== undefined && tone !== 'warning' && (
        <Steps steps={plan.steps} progressOf={(step) => progressOf(step, progress, isOnly)} />
      )}
      {progress?.logs.map(({ source, lines }) => (
        <Output key={source} label={source} lines={lines} isAtEnd />
      ))}
      {progress?.warnings.map((warning) => (
        <StatusLine key={warning} tone="warning">
          <Message text={warning} />
        </StatusLine>
      ))}
      {tone === 'error' && (
        <p>If the release is at fault, install a fixed one or the previous one on all nodes, and deploy again.</p>
      )}
      {at === 'deploying' && <p class="muted">The cluster continues if you close this dialog.</p>}
    </>
  );
}

function summaryOf({ at, progress, tookMs }: DeployStage): {
  readonly tone: Tone;
  readonly title: string;
  readonly text?: string;
} {
  if (at === 'deploying') return { tone: 'busy', title: progress?.step ?? 'starting' };
  if (progress?.failure !== undefined) return { tone: 'error', title: 'The deploy has failed', text: progress.failure };
  if (progress?.hasEnded === true) return { tone: 'ok', title: `Done in ${durationOf(tookMs)}` };
  return {
    tone: 'warning',
    title: 'The deploy has ended',
    text: 'This page missed its result. Check the instances of the service.',
  };
}

/** A service that is not cloned has only one step, and may start on another node. */
function progressOf(
  { from = '' }: PlanStep,
  { restarted, current, failure }: DeployProgress,
  isOnly: boolean,
): StepProgress {
  if (isOnly ? restarted.length > 0 : restarted.includes(from)) return 'done';
  if (!isOnly && current !== from) return failure === undefined ? 'pending' : 'skipped';
  return failure === undefined ? 'running' : 'failed';
}
