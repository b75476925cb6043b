/** The configured node checks (`ocf:systole:check`), and which node holds the role that a role check tests. */
import { type Cib, metaAttribute, traitsOf } from '@systole/cib';
import { type ClusterState, parametersOn } from '@systole/pe';

export interface NodeCheck {
  readonly resource: string;
  /** The node attribute that has its result. */
  readonly attribute: string;
  /** Set if the check has `role-check=true`, and passes on this node and no other. */
  readonly roleHolder?: string;
}

export function nodeChecks(state: ClusterState): readonly NodeCheck[] {
  const checks = new Map<string, NodeCheck>();
  for (const instance of state.instances) {
    if (instance.kind !== 'primitive' || instance.isRemoved || checks.has(instance.configId)) continue;
    const { agent, configId: resource, meta } = instance;
    if (traitsOf(agent).feature !== 'node-check') continue;
    const attribute = parametersOn(state, instance, undefined).get('attribute') ?? resource;
    const [holder, ...others] = state.nodes.filter((node) => node.isOnline && node.attributes.get(attribute) === '1');
    const hasHolder = metaAttribute(meta, 'role-check') && holder !== undefined && others.length === 0;
    checks.set(resource, { resource, attribute, ...(hasHolder ? { roleHolder: holder.name } : {}) });
  }
  return [...checks.values()];
}

/** The CIB in which these checks pass on `node`, if they have a result there. */
export function withPassingChecks(cib: Cib, checks: readonly NodeCheck[], node: string): Cib {
  const nodes = cib.status.nodes.map((state) => {
    if (state.name !== node) return state;
    const transientAttributes = state.transientAttributes.map((set) => ({
      ...set,
      pairs: set.pairs.map((pair) =>
        checks.some(({ attribute }) => attribute === pair.name) ? { ...pair, value: '1' } : pair,
      ),
    }));
    return { ...state, transientAttributes };
  });
  return { ...cib, status: { ...cib.status, nodes } };
}

/** The check whose result a location constraint tests. */
export function checkTestedBy(state: ClusterState, constraint: string, node: string): NodeCheck | undefined {
  const location = state.cib.configuration.constraints.find(({ id }) => id === constraint);
  if (location?.kind !== 'location') return undefined;
  const rules = JSON.stringify(location.rules);
  const tested = nodeChecks(state).filter(({ attribute }) =>
    rules.includes(`"attribute":${JSON.stringify(attribute)}`),
  );
  const attributes = state.nodeByName.get(node)?.attributes;
  return tested.find(({ attribute }) => attributes?.get(attribute) !== '1') ?? tested[0];
}
