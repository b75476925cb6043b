/** `crm_resource --list`, `--list-raw`, `--locate` and `--why`. */
import { parseBoolean, parseRole, type XmlOutput } from '@systole/cib';
import { ok } from '@systole/kernel';
import { type Instance, isActive, type Node, primitivesOf, topOf } from '@systole/pe';
import { type CommandOutput, exitCodes, failure, outputOf, success } from '../call/command-context.ts';
import { element, textElement } from '../call/result-xml.ts';
import { monitorFacts, scopeOf } from '../monitor/facts.ts';
import { section } from '../monitor/list.ts';
import { resourceItems } from '../monitor/text-resources.ts';
import { resourcesElement } from '../monitor/xml-resources.ts';
import { activeNodesOf, type CallAbout, isPromoted, type ResourceCall } from './call.ts';

export function listResources({ context, format }: ResourceCall): CommandOutput {
  const facts = monitorFacts(context);
  const scope = scopeOf(facts.state, {});
  const roots = facts.state.roots.filter((root) => !root.isRemoved || isActive(root, true));
  if (format === 'xml') return { ...success(), xml: [resourcesElement(facts, roots, scope)] };
  const options = { scope, hasInactive: true, isDetailed: false, isBrief: false };
  const items = roots.flatMap((root) => resourceItems(facts, root, options));
  return success(...section('Full List of Resources', items.length === 0 ? [{ text: 'No resources' }] : items));
}

export function listIds({ state }: ResourceCall): CommandOutput {
  const ids = state.roots.flatMap(primitivesOf).map(({ id }) => id);
  if (ids.length === 0) return failure(exitCodes.noSuch, 'no resources are configured');
  const items = ids.map((id) => textElement('item', id, { name: 'resource' }));
  return { ...success(...ids), xml: [element('list', { name: 'resource names', count: String(ids.length) }, items)] };
}

export function locate({ args, format, name, resource, instance }: CallAbout): CommandOutput {
  const top = topOf(resource, false);
  // An agent that asks about itself by its instance name means all instances.
  const isWholeClone =
    top.kind === 'clone' && (resource === top || (!resource.isUnique && (name !== resource.id || instance !== '')));
  const places = (isWholeClone ? top.children : [resource])
    .flatMap((one) =>
      activeNodesOf(one).map((node) => ({ node: node.name, isPromoted: one.kind !== 'bundle' && isPromoted(one) })),
    )
    .toReversed();
  const isQuiet = args.has('quiet');
  const lines = places.map((place) =>
    isQuiet ? place.node : `resource ${name} is running on: ${place.node}${place.isPromoted ? ' Promoted' : ''}`,
  );
  const nodes = places.map((place) => textElement('node', place.node, place.isPromoted ? { state: 'promoted' } : {}));
  return {
    ...success(...lines),
    errors: lines.length === 0 && !isQuiet && format === 'text' ? [`resource ${name} is NOT running`] : [],
    xml: [element('nodes', { resource: name }, nodes)],
  };
}

/** The reasons that Pacemaker reports in XML. */
function checkElement({ state }: ResourceCall, resource: Instance, node: Node | undefined): XmlOutput {
  const top = topOf(resource, true);
  const role = parseRole(resource.meta.get('target-role') ?? '');
  const { healthStrategy } = state.options;
  const isUnhealthy = ({ health }: Node): boolean =>
    (healthStrategy === 'migrate-on-red' && health === 'red') ||
    (healthStrategy === 'only-green' && health !== undefined);
  const nodes = node === undefined ? state.nodes : [node];
  return element('check', {
    id: top.id,
    remain_stopped: role === 'Stopped' ? 'true' : undefined,
    promotable: role === 'Unpromoted' && top.isPromotable ? 'false' : undefined,
    unmanaged: parseBoolean(resource.meta.get('is-managed') ?? 'true') === true ? undefined : 'true',
    'locked-to': resource.kind === 'primitive' ? resource.lock?.node.name : undefined,
    unhealthy: nodes.length > 0 && nodes.every(isUnhealthy) ? 'true' : undefined,
  });
}

/** The text also has the policy engine's explanation for each resource that is not running. */
export async function why(call: ResourceCall): Promise<CommandOutput> {
  const { context, state, resource, node } = call;
  const isRunning = (one: Instance): boolean =>
    (one === resource && call.name !== one.id ? (state.instancesByConfigId.get(one.configId) ?? []) : [one])
      .flatMap(activeNodesOf)
      .some((active) => node === undefined || active === node);
  const subjects = resource === undefined ? (node?.running ?? state.roots) : [resource];
  if (call.format === 'xml') {
    const rows = subjects.map((one) =>
      element('resource', { id: one.id, running: String(isRunning(one)), host: node?.name }, [
        checkElement(call, one, node),
      ]),
    );
    if (resource === undefined) return { ...success(), xml: [element('reason', {}, [element('resources', {}, rows)])] };
    const attributes =
      node === undefined
        ? { running: String(isRunning(resource)) }
        : { running_on: isRunning(resource) ? node.name : undefined };
    return { ...success(), xml: [element('reason', attributes, [checkElement(call, resource, node)])] };
  }
  const nameOf = (one: Instance): string => (one === resource ? call.name : one.id);
  const resources = subjects.filter((one) => !isRunning(one)).map(({ configId }) => configId);
  const job = {
    type: 'reasons',
    cib: state.cib,
    resources,
    node: node?.name,
    now: context.wall,
    timeZone: context.timeZone,
  } as const;
  const reasons = resources.length === 0 ? ok(new Map<string, readonly string[]>()) : await context.plan(job);
  if (!reasons.ok) return outputOf(reasons);
  const where = node === undefined ? '' : ` on host ${node.name}`;
  return success(
    ...subjects.flatMap((one) =>
      isRunning(one)
        ? [`Resource ${nameOf(one)} is running${where}`]
        : [`Resource ${nameOf(one)} is not running${where}`, ...(reasons.value.get(one.configId) ?? [])],
    ),
  );
}
