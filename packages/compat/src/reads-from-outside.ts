/**
 * The CIB as a remote or guest node may read it: without fence device credentials, and without secrets that the node
 * does not need.
 */
import {
  allPrimitives,
  type AttributeSet,
  type Cib,
  type Configuration,
  fenceDevicesIn,
  hidden,
  maskSecrets,
  type NodeState,
  references,
  type Resource,
  resourceIdOf,
} from '@systole/cib';
import { nodeState } from '@systole/crm';

/** Caches. Agents call the tools many times in each monitor, and most of the CIB keeps its identity between calls. */
const maskedConfigurations = new WeakMap<Configuration, Map<string, Configuration>>();
const maskedStates = new WeakMap<NodeState, NodeState>();

export function cibForOutside(cib: Cib, node: string): Cib {
  const { configuration, status } = cib;
  const own = (nodeState(cib, node)?.history ?? []).filter(hasRun).map(({ id }) => resourceIdOf(id));
  const byOwn = maskedConfigurations.get(configuration) ?? new Map<string, Configuration>();
  const key = own.join(' ');
  const masked = byOwn.get(key) ?? maskedConfiguration(configuration, new Set(own));
  maskedConfigurations.set(configuration, byOwn.set(key, masked));
  const nodes = status.nodes.map((state) => {
    if (state.name === node) return state;
    const shown = maskedStates.get(state) ?? withoutDigests(state);
    maskedStates.set(state, shown);
    return shown;
  });
  return { ...cib, configuration: masked, status: { ...status, nodes } };
}

/** `own` has the resources that run on the node. Their agents receive their secrets anyway. */
function maskedConfiguration(configuration: Configuration, own: ReadonlySet<string>): Configuration {
  const needsSecrets = (resource: Resource): boolean => allPrimitives([resource]).some(({ id }) => own.has(id));
  const resources = configuration.resources.map((one) => (needsSecrets(one) ? one : maskSecrets(one)));
  return {
    ...configuration,
    alerts: maskSecrets(configuration.alerts),
    resourceDefaults: maskSecrets(configuration.resourceDefaults),
    operationDefaults: maskSecrets(configuration.operationDefaults),
    resources: withoutDeviceParameters(configuration, resources),
  };
}

/** A probe does not count, because every resource is probed on every node. */
const hasRun = ({ operations }: NodeState['history'][number]): boolean =>
  operations.some(({ operation, intervalMs }) => operation !== 'monitor' || intervalMs > 0);

/** Masks every parameter of a fence device except `pcmk_*`, including those that it shares by reference. */
function withoutDeviceParameters(configuration: Configuration, resources: readonly Resource[]): readonly Resource[] {
  const templates = configuration.resources.filter(
    (resource) => resource.kind === 'template' && resource.agent.class === 'stonith',
  );
  const devices = fenceDevicesIn(configuration.resources);
  const known = references(configuration);
  const resolved = (set: AttributeSet): AttributeSet => (set.idRef === undefined ? set : (known.set(set.idRef) ?? set));
  const pairs = [...templates, ...devices].flatMap(({ parameters }) =>
    parameters.flatMap((set) => resolved(set).pairs),
  );
  const ids = new Set(pairs.flatMap(({ id, idRef }) => idRef ?? id ?? []));
  const owners = new Set([...templates, ...devices].map(({ id }) => id));
  const hide = <R extends Resource>(resource: R): R => {
    const parameters = resource.parameters.map((set) => ({
      ...set,
      pairs: set.pairs.map((pair) => {
        const isCredential = owners.has(resource.id) || (pair.id !== undefined && ids.has(pair.id));
        return isCredential && pair.value !== undefined && pair.name?.startsWith('pcmk_') !== true
          ? { ...pair, value: hidden }
          : pair;
      }),
    }));
    if (resource.kind === 'group') return { ...resource, parameters, members: resource.members.map(hide) };
    if (resource.kind === 'clone') return { ...resource, parameters, member: hide(resource.member) };
    return { ...resource, parameters };
  };
  return resources.map(hide);
}

/** Parameter digests would allow offline password guessing. */
const withoutDigests = (state: NodeState): NodeState => ({
  ...state,
  transientAttributes: state.transientAttributes.map((set) => ({
    ...set,
    pairs: set.pairs.filter(({ name = '' }) => !name.startsWith('#digests-')),
  })),
  history: state.history.map((history) => ({
    ...history,
    operations: history.operations.map(({ digest: _digest, restartDigest: _restart, ...record }) => record),
  })),
});
