/** Previews and applies the alerts of a stack file. They are one change of the configuration, which follows the services. */
import { isDeepStrictEqual } from 'node:util';
import { lintAlerts } from '@systole/admission/lint/alerts';
import type { Cib } from '@systole/cib';
import { SystoleError } from '@systole/kernel';
import type { LanguageProblem } from '@systole/language/text/problem';
import { type AlertChange, type AlertPlan, planAlerts } from '@systole/services/definition/alerts';
import { admitLocally, overrideOf } from '../../shell/admission.ts';
import { commit, liveCib } from '../../shell/change.ts';
import type { Context } from '../../shell/context.ts';
import { byLine, type Stack } from './file.ts';

/** A file without the key `alerts` leaves them alone. @throws LanguageProblems */
function planFor({ configuration }: Cib, { alerts, source }: Stack): AlertPlan {
  if (alerts === undefined) return { changes: [], configuration };
  const problems: LanguageProblem[] = [];
  const plan = planAlerts(configuration, alerts, (path, text) =>
    problems.push(source.problem(['alerts', ...path], text)),
  );
  // Whether a program is installed differs between the nodes, and `verify` reports it.
  for (const { id = '', level, text, advice } of lintAlerts(plan.configuration, () => undefined))
    if (level === 'error' && alerts.has(id)) problems.push(source.problem(['alerts', id], `${text}; ${advice}`));
  if (problems.length > 0) throw byLine(problems);
  return plan;
}

/** @throws if the daemon would refuse the alerts. */
export async function previewAlerts(context: Context, cib: Cib, stack: Stack): Promise<readonly AlertChange[]> {
  const { changes, configuration } = planFor(cib, stack);
  if (changes.length > 0) await admitLocally(cib, { ...cib, configuration }, overrideOf(context));
  return changes;
}

/** @param seen The CIB that was previewed. */
export async function applyAlerts(context: Context, seen: Cib, stack: Stack, command: string): Promise<void> {
  const cib = await liveCib(context);
  if (!isDeepStrictEqual(cib.configuration.alerts, seen.configuration.alerts))
    throw new SystoleError(
      'conflict',
      'another command has changed the alerts since the preview; apply the file again',
    );
  await commit(context, command, cib, { ...cib, configuration: planFor(cib, stack).configuration });
}
