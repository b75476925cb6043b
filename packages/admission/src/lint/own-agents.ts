/**
 * Has Systole's own agents validate the parameters that a change gives them. An agent that rejects its parameters fails
 * on every node, so a typo would stop the service. Other agents are not asked: many check the machine, or have side effects.
 */
import {
  type AttributeSet,
  type Configuration,
  isBundled,
  type Resource,
  resourcesWithin,
  secretParameters,
  traitsOf,
  withoutCredentials,
} from '@systole/cib';
import { formatAgentName, type Validation, type Verdict } from '@systole/ra';
import { changedPrimitives } from './parameters.ts';
import { suspicious, type Violation, warning } from './violation.ts';

export type Validate = (validation: Validation) => Verdict;

export interface ParameterChange {
  readonly id: string;
  /** One validation, and one more for each set of parameters that has a rule. */
  readonly now: readonly Validation[];
  /** The same for the stored parameters. */
  readonly earlier: readonly Validation[];
  /** The resource is configured to be stopped, so its parameters can be completed later. */
  readonly isStopped: boolean;
}

type Resolved = ReturnType<typeof changedPrimitives>[number];

/** The resources of our own agents that are new or have other parameters. */
export function parameterChanges(before: Configuration, after: Configuration): readonly ParameterChange[] {
  const changed = changedPrimitives(before, after).filter(isOwn);
  const stored = new Map(changed.length === 0 ? [] : changedPrimitives(after, before).map((one) => [one.id, one]));
  const stopped = new Set(changed.length === 0 ? [] : stoppedIn(after));
  return changed.flatMap((one) => {
    const old = stored.get(one.id);
    const [now, earlier] = [
      validationsOf(one),
      old?.agent.type === one.agent.type && isOwn(old) ? validationsOf(old) : [],
    ];
    return JSON.stringify(now) === JSON.stringify(earlier)
      ? []
      : [{ id: one.id, now, earlier, isStopped: stopped.has(one.id) }];
  });
}

const hasStoppedRole = ({ meta }: Resource): boolean =>
  meta.some(
    ({ rule, pairs }) =>
      rule === undefined &&
      pairs.some(({ name, value }) => name === 'target-role' && value?.toLowerCase() === 'stopped'),
  );

const stoppedIn = ({ resources }: Configuration): readonly string[] =>
  resources
    .flatMap(resourcesWithin)
    .filter(hasStoppedRole)
    .flatMap(resourcesWithin)
    .map(({ id }) => id);

const isOwn = ({ agent }: Resolved): boolean => isBundled(agent);

function validationsOf({ agent, sets }: Resolved): readonly Validation[] {
  // References and secrets are resolved only on the node that runs the resource.
  const isOpaque = ({ idRef, value }: AttributeSet['pairs'][number]): boolean =>
    idRef !== undefined || value === 'lrm://';
  if (sets.some(({ idRef, pairs }) => idRef !== undefined || pairs.some(isOpaque))) return [];
  const entriesOf = ({ pairs }: AttributeSet) => pairs.map(({ name = '', value = '' }) => [name, value] as const);
  const plain = sets.filter(({ rule }) => rule === undefined);
  const ruled = sets.filter(({ rule }) => rule !== undefined);
  // A value that only a rule supplies is assumed to be present. Of two values, the first in `sets` applies.
  const common = [...ruled, ...plain.toReversed()].flatMap(entriesOf);
  return [[], ...ruled.map(entriesOf)].map((more) => {
    const parameters = Object.fromEntries([...common, ...more]);
    // A ruleset file belongs to each node, and a refusal must not quote a file that the caller may not read.
    const hasFile = traitsOf(agent).feature === 'load-balancer' && (parameters['file'] ?? '') !== '';
    return { agent, parameters: hasFile ? { ...parameters, file: '', rules: '-A -t 192.0.2.1:80' } : parameters };
  });
}

/** Parameters that were invalid before do not block a change, which may be one step of the repair. */
export function rejectedParameters(changes: readonly ParameterChange[], validate: Validate): readonly Violation[] {
  const unchecked: string[] = [];
  const violations = changes.flatMap(({ id, now, earlier, isStopped }): readonly Violation[] => {
    for (const validation of now) {
      const verdict = validate(validation);
      if (verdict.type === 'unknown') unchecked.push(id);
      if (verdict.type !== 'rejected') continue;
      const agent = formatAgentName(validation.agent);
      const violation = !isStopped && earlier.every((one) => validate(one).type === 'accepted') ? suspicious : warning;
      const reason = withoutCredentials(verdict.reason, secretParameters(validation.parameters));
      const text = `${id}: ${agent} rejects this configuration: ${reason}`;
      const parameter = blamed(verdict.reason, validation, earlier[0]);
      return [
        { ...violation(['parameters.rejected', id], text, `correct it; see systole ra info ${agent}`), parameter },
      ];
    }
    return [];
  });
  const [first] = unchecked;
  if (first === undefined) return violations;
  const others = unchecked.length === 1 ? '' : ` and ${unchecked.length - 1} more`;
  const text = `the parameters of ${first}${others} were not validated, because the agent failed or timed out`;
  return [...violations, warning(['parameters.unvalidated', first], text, 'watch the result with systole status')];
}

/** The field of the console's form in which to show the reason: a changed parameter, preferably one that it mentions. */
function blamed(reason: string, { parameters }: Validation, earlier: Validation | undefined): string {
  const names = Object.keys({ ...parameters, ...earlier?.parameters });
  const changed = names.filter((name) => parameters[name] !== earlier?.parameters[name]);
  return reason.split(/[^\w-]+/).find((word) => changed.includes(word)) ?? changed[0] ?? '';
}
