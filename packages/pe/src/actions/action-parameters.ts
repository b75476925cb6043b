/** Builds the parameters of an action, evaluated for its node. The operation's parameters override the resource's. */
import { findOperation } from '../config/operations.ts';
import { hasSameParametersEverywhere, operationParameters, parametersOn } from '../cluster-state/parameters.ts';
import type { ActionDraft, Subject } from '../graph/plan-elements.ts';
import type { ActionPlan } from '../graph/action-plan.ts';
import { isPrimitive, primitive } from '../graph/subject.ts';
import type { Node } from '../cluster-state/nodes-and-instances.ts';
import type { TransitionAction } from '../graph/transition.ts';
import { hostNameFor } from './configuration-changes.ts';

type Parameters = Readonly<Record<string, string>>;
type Described = Pick<TransitionAction, 'parameters' | 'resourceParameters'>;

const nothing: Described = { parameters: {} };

export function actionParameters(plan: ActionPlan): (draft: ActionDraft) => Described {
  const known = new Map<Subject, Described>();
  return (draft) => {
    const { subject, node } = draft;
    if (subject === undefined || (node === undefined && !isPrimitive(subject))) return nothing;
    const own = node === undefined ? undefined : ownParameters(plan, draft, subject, node);
    const collected = (from: typeof own): Parameters => collect(plan, subject, node, from);
    if (own !== undefined) return { parameters: collected(own), resourceParameters: collected(undefined) };
    if (!hasSameParametersEverywhere(subject.of)) return { parameters: collected(undefined) };
    let found = known.get(subject);
    if (found === undefined) {
      found = { parameters: collected(undefined) };
      known.set(subject, found);
    }
    return found;
  };
}

/** Parameters configured on the operation itself, if any. */
function ownParameters(
  plan: ActionPlan,
  draft: ActionDraft,
  subject: Subject,
  node: Node,
): ReadonlyMap<string, string> | undefined {
  if (!isPrimitive(subject)) return undefined;
  const config = findOperation(primitive(subject).operations, draft.originalOperation, draft.intervalMs);
  if (config === undefined || config.source.parameters.length === 0) return undefined;
  return operationParameters(plan.clusterState, config.source.parameters, node);
}

function collect(
  plan: ActionPlan,
  subject: Subject,
  node: Node | undefined,
  own: ReadonlyMap<string, string> | undefined,
): Parameters {
  const parameters = new Map<string, string>();
  const add = (name: string, value: string): void => {
    if (!/^\d/.test(name) && !parameters.has(name)) parameters.set(name, value); // an environment variable name cannot start with a digit
  };
  for (const [name, value] of own ?? []) add(name, value);
  const host = hostNameFor(plan, subject);
  if (host !== undefined) add('addr', host);
  for (const [name, value] of parametersOn(plan.clusterState, subject.of, node)) add(name, value);
  const address = subject.of.meta.get('external-ip');
  if (address !== undefined && isPrimitive(subject)) add('pcmk_external_ip', address);
  return Object.fromEntries(parameters);
}
