/** The steps that the cluster would take after a change, with their reasons and expected downtime. */
import type { Plan, PlanStep } from '@systole/api';
import { type Cib, resourceIdOf } from '@systole/cib';
import { defined } from '@systole/kernel';
import { type Change, explain, laterChanges } from '@systole/pe';
import { withExpectedVersions } from './expected-versions.ts';
import { changeKey, changeText, courseOf, isDisturbing, namesInPlan, type Present } from './plan.ts';

/** Returns a lookup of how long a resource's most recent operation of each kind took, on any node. */
function durationsIn({ status }: Cib): (resource: string, operation: string) => number | undefined {
  const histories = Map.groupBy(
    status.nodes.flatMap(({ history }) => history),
    ({ id }) => resourceIdOf(id),
  );
  return (resource, operation) =>
    histories
      .get(resource)
      ?.flatMap(({ operations }) => operations.filter((record) => record.operation === operation))
      .toSorted((a, b) => (a.lastChange ?? 0) - (b.lastChange ?? 0))
      .at(-1)?.execMs;
}

/** Maximum number of steps with an explanation. Each one searches the whole decision, and no user would open more. */
const explainedMax = 50;

/** What the operator has asked for. The request is the reason for its steps, and replaces that of the policy engine. */
interface Requested {
  /** Its stops are presented as restarts. */
  readonly isRestart?: boolean;
  /** A retry that is due anyway is also what a cleanup of these resources asks for. */
  readonly cleaned?: readonly string[];
  readonly fenced?: { readonly node: string; readonly action: NonNullable<Change['fence']> } | undefined;
}

export function stepsOf(
  before: Cib,
  after: Cib,
  present: Present,
  { isRestart = false, cleaned = [], fenced }: Requested = {},
): Required<Pick<Plan, 'steps' | 'caveats'>> {
  const names = namesInPlan(before, after);
  const anyway = new Set(courseOf(before, present, names).changes.map(changeKey));
  const lastTook = durationsIn(after);
  let explained = 0;
  const { decision, changes, caveats } = courseOf(withExpectedVersions(before, after), present, names);
  // In a rolling restart, the other instances serve the clients.
  const rolling = new Set(laterChanges(decision).map(({ rsc = '' }) => resourceIdOf(rsc)));
  const steps = changes.map((planned): PlanStep => {
    const { reason: _reason, ...bare } = planned;
    const isFenced = fenced !== undefined && bare.change === 'fence' && bare.node === fenced.node;
    const change = isRestart ? asRestart(bare) : isFenced ? { ...bare, fence: fenced.action } : planned;
    const text = changeText(change, after, names);
    const resource = resourceIdOf(change.rsc ?? '');
    const isAnyway = anyway.has(changeKey(change)) && !cleaned.includes(resource);
    const isInterrupted = ['move', 'restart', 'recover'].includes(change.change) && !rolling.has(resource);
    const why =
      isRestart || isAnyway || explained++ >= explainedMax
        ? undefined
        : explain(decision, change.rsc ?? '', change.from ?? change.to, names)?.instances;
    const took = ['stop', 'start'].flatMap((operation) => lastTook(resource, operation) ?? []);
    return {
      text,
      ...(why === undefined
        ? {}
        : {
            why: why.flatMap(({ sentence, nodes }) => [
              ...nodes.filter(({ isChosen }) => !isChosen).map((left) => `${left.node}: ${left.sentence}`),
              sentence,
            ]),
          }),
      disturbs: isDisturbing(change),
      isAnyway,
      ...(isInterrupted && took.length > 0 ? { outageMs: took.reduce((sum, ms) => sum + ms, 0) } : {}),
      ...(resource === '' ? {} : { resource }),
      ...defined({ from: change.from, to: change.to }),
    };
  });
  return { steps, caveats };
}

function asRestart(change: Change): Change {
  return change.change === 'stop' && change.from !== undefined
    ? { ...change, change: 'restart', to: change.from }
    : change;
}
