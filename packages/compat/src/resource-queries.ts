/** Questions that `crm_resource` answers: what there is, how it is configured, what binds it, why it does not run. */
import { exportCib, formatScore, selectXml, type XmlOutput } from '@systole/cib';
import { explain, isActive, readConstraints, schedule, topOf } from '@systole/pe';
import { withoutInstance } from './attributes.ts';
import {
  type AgentCall,
  type CommandContext,
  type CommandOutput,
  exitCodes,
  failure,
  resultXml,
  success,
} from './call/command-context.ts';
import { monitorFacts, scopeOf } from './monitor/facts.ts';
import { section } from './monitor/list.ts';
import { resourceItems } from './monitor/text-resources.ts';
import { resourceElement } from './monitor/xml-resources.ts';
import { lineOf, nodesOf } from './resource-settings.ts';

/** All resources with their states, as `crm_mon` shows them. */
export function listResources(call: AgentCall, context: CommandContext, isXml: boolean): CommandOutput {
  const facts = monitorFacts(context);
  const scope = scopeOf(facts.state, {});
  const roots = facts.state.roots.filter((root) => !root.isRemoved || isActive(root, true));
  if (isXml) {
    const children = roots.flatMap((root) => resourceElement(facts, root, scope));
    return resultXml(call, { name: 'resources', attributes: {}, children });
  }
  const options = { scope, hasInactive: true, isDetailed: false, isBrief: false };
  const items = roots.flatMap((root) => resourceItems(facts, root, options));
  return success(...section('Full List of Resources', items.length === 0 ? [{ text: 'No resources' }] : items));
}

/** One value as a list, as newer programs print it. */
export const attributeList = (name: string, value: string): XmlOutput => ({
  name: 'list',
  attributes: { name: 'attributes', count: '1' },
  children: [{ name: 'item', attributes: { name }, content: value }],
});

const notThere = (resource: string): CommandOutput => failure(exitCodes.noSuch, `there is no resource ${resource}`);

export function locateXml(call: AgentCall, context: CommandContext, resource: string): CommandOutput {
  if (lineOf(context.cib.configuration.resources, withoutInstance(resource)).length === 0) return notThere(resource);
  const children = nodesOf(context, resource).map(({ node, isPromoted }) => ({
    name: 'node',
    attributes: isPromoted ? { state: 'promoted' } : {},
    content: node,
  }));
  return resultXml(call, { name: 'nodes', attributes: { resource }, children });
}

/** Where it is, and how it is written. */
export function configurationOf(context: CommandContext, asked: string): CommandOutput {
  const resource = withoutInstance(asked);
  const [own] = lineOf(context.cib.configuration.resources, resource);
  if (own === undefined) return notThere(asked);
  const found = selectXml(exportCib(context.cib), `//${own.kind}[@id='${resource}']`);
  const [xml = ''] = found.ok ? found.value : [];
  const facts = monitorFacts(context);
  const options = { scope: scopeOf(facts.state, {}), hasInactive: true, isDetailed: false, isBrief: false };
  const instance = facts.state.instancesByConfigId.get(resource)?.[0];
  const items = instance === undefined ? [] : resourceItems(facts, topOf(instance, true), options);
  return success(
    ...items.flatMap(({ text, items: inner = [] }) => [text, ...inner.map((one) => one.text)]),
    'Resource XML:',
    ...xml.trimEnd().split('\n'),
  );
}

/** Locations and colocations that count for it. */
export function constraintsOf(context: CommandContext, asked: string): CommandOutput {
  const resource = withoutInstance(asked);
  if (lineOf(context.cib.configuration.resources, resource).length === 0) return notThere(asked);
  const { locations, colocations } = readConstraints(context.clusterState());
  const about = ({ configId }: { readonly configId: string }): boolean => configId === resource;
  const places = locations
    .filter((one) => about(one.resource))
    .flatMap(({ id, scores }) =>
      scores.map(({ node, score }) => ({
        text: `Node ${node.name} (score=${formatScore(score)}, id=${id}, rsc=${resource})`,
      })),
    );
  const written = colocations.filter(({ isExplicit }) => isExplicit);
  const beside = written
    .filter(({ dependent }) => about(dependent))
    .map(({ primary, score, id }) => ({ text: `${primary.configId} (score=${formatScore(score)}, id=${id})` }));
  const followers = written
    .filter(({ primary }) => about(primary))
    .map(({ dependent, score, id }) => ({ text: `${dependent.configId} (score=${formatScore(score)}, id=${id})` }));
  return success(
    ...section('Locations', places),
    ...section(`Resources ${resource} is colocated with`, beside),
    ...section(`Resources colocated with ${resource}`, followers),
  );
}

/** For each resource whether it runs (there), and if not, the policy engine's reason. */
export function why(context: CommandContext, asked: string | undefined, node: string | undefined): CommandOutput {
  const state = context.clusterState();
  const named = asked === undefined ? undefined : withoutInstance(asked);
  if (named !== undefined && !state.instancesByConfigId.has(named)) return notThere(named);
  const ids = named === undefined ? state.roots.map(({ configId }) => configId) : [named];
  const decision = schedule(state.cib, { now: context.wall, timeZone: context.timeZone, explains: true });
  return success(
    ...ids.flatMap((id) => {
      const nodes = nodesOf(context, id).map((one) => one.node);
      const where = node === undefined ? '' : ` on host ${node}`;
      if (node === undefined ? nodes.length > 0 : nodes.includes(node)) return [`Resource ${id} is running${where}`];
      const reasons = (explain(decision, id, node)?.instances ?? []).flatMap(({ sentence, held, nodes: told }) => [
        ...(node === undefined ? [sentence] : told.map((one) => one.sentence)),
        ...held,
      ]);
      return [`Resource ${id} is not running${where}`, ...new Set(reasons)];
    }),
  );
}
