/** Has the daemon plan the steps of a stack file, as far as they can be checked before any of them has been applied. */
import { invariant, type SystoleError } from '@systole/kernel';
import { type Difference, differences } from '@systole/services/definition/differences';
import { type Definition, withOptions } from '@systole/services/definition/options';
import { errorOf } from '@systole/services/execution/execute';
import type { Planned } from '@systole/services/planning/plan';
import { loginDirectory } from '@systole/services/preparation';
import type { Context } from '../../shell/context.ts';
import { planServices } from '../service/command.ts';
import type { Step } from './plan.ts';
import { isExclusive, type Outcome } from './steps.ts';

export interface PreviewedStep extends Outcome {
  readonly name: string;
  readonly remarks: readonly string[];
  readonly refusal?: SystoleError;
}

/** A new need may not exist yet, and the standby check may depend on it. */
const deferredKeys = ['needs', 'with', 'standby-check'] as const;

/** The part of an entry that can be planned now, and the differences of the rest, if it has one. */
export function divided(definition: Definition, before: Definition): readonly [Definition, (readonly Difference[])?] {
  const { needs = [], 'env-file': file } = definition;
  const present = needs.filter((need) => before.needs?.includes(need));
  // The step of the database creates that file.
  const isNewLogin = file !== before['env-file'] && needs.some((need) => file?.startsWith(`${loginDirectory(need)}/`));
  if (!isNewLogin && present.length === needs.length && [undefined, before.with].includes(definition.with))
    return [definition];
  const keys = isNewLogin ? ([...deferredKeys, 'env-file'] as const) : deferredKeys;
  const kept = withOptions(before, present.length === 0 ? {} : { needs: present }, ['needs']);
  return [withOptions(definition, kept, keys), differences(before, withOptions(before, definition, keys))];
}

function previewOf({ name, running }: Step, planned: Planned, deferred?: readonly Difference[]): PreviewedStep {
  const remarks = planned.messages.flatMap(({ text, isProgress }) => (isProgress ? [] : text));
  const step = { name, remarks, action: running === undefined ? 'added' : 'changed' } as const;
  if ('refusal' in planned) return { ...step, differences: [], refusal: errorOf(planned.refusal) };
  const found = planned.plan.differences;
  if (deferred !== undefined)
    return {
      ...step,
      differences: [...found.filter(({ option }) => option !== 'needs' && option !== 'with'), ...deferred],
    };
  // The file may only repeat a manual edit.
  return { ...step, differences: found, ...(found.length === 0 && { action: 'unchanged' }) };
}

/** One request plans all entries, except those that must be inspected alone. The result has the order of the steps. */
export async function previewSteps(
  context: Context,
  steps: readonly Step[],
  how: { readonly commandLine: string; readonly willApply: boolean },
): Promise<readonly PreviewedStep[]> {
  const entries = steps.flatMap((step) => {
    if (step.entry === undefined) return [];
    const [definition, deferred] = divided(step.entry.definition, step.running?.definition ?? {});
    return { step, deferred, command: { verb: 'match', name: step.name, definition, ...how } as const };
  });
  const previews = new Map<Step, PreviewedStep>();
  for (const batch of Map.groupBy(entries, ({ step }) => isExclusive(step) && step).values()) {
    const results = await planServices(
      context,
      batch.map(({ command }) => command),
    );
    for (const [index, { step, deferred }] of batch.entries()) {
      const planned = results[index];
      invariant(planned !== undefined, 'each command gets a plan or a refusal');
      previews.set(step, previewOf(step, planned, deferred));
    }
  }
  return steps.map(
    (step) => previews.get(step) ?? { name: step.name, action: 'removed', differences: [], remarks: [] },
  );
}
