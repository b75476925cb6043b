/** What the procedure of a service touches, which decides with which others it must take turns. */
import { isDeployKind } from '@systole/api/service-rows';
import {
  allPrimitives,
  applyChange,
  type Change,
  checkedPorts,
  type Configuration,
  diff,
  emptyCib,
  isRemoteAgent,
  namedResources,
  type Primitive,
  resourceKey,
  resourcesWithin,
  type Scope,
  servicesOfConfiguration,
  unconditionalValues,
} from '@systole/cib';
import { isComposeAgent, ownUnit } from '@systole/diagnostics/findings/service-units';
import type { DrivenClaim } from '@systole/procedures/driven-record';
import { databaseRestartKind } from '../preparation.ts';
import { kinds } from './kinds.ts';
import type { RolloutPlan } from './rollout-plan.ts';
import type { ServiceAddition, ServiceChange, ServiceRemoval } from './steps.ts';

/** A scope is stored in one value of the CIB. */
const scopeCharactersMax = 16_000;

/** The scope of a service that keeps its definition. Undefined means the whole cluster. */
export const serviceScope = (configuration: Configuration, service: string): Scope | undefined =>
  scopeAcross([configuration], service, [service]);

/** Covers every stage of the procedure, so that neither a step nor its rollback can touch what another procedure uses. */
export function claimScope(
  configuration: Configuration,
  claim: Pick<DrivenClaim, 'kind' | 'input'>,
): Scope | undefined {
  const [changes, subject] = [changesOf(claim), kinds.subjectOf(claim.kind, claim.input)];
  if (changes === undefined || subject === undefined) return undefined;
  const [stages, ids] = [[configuration], [subject.service]];
  const { others = [] } = (claim.input as { readonly rollout?: RolloutPlan }).rollout ?? {};
  ids.push(...others.map(({ service }) => service));
  let before = { ...emptyCib, configuration };
  for (const change of changes) {
    const after = applyChange(before, change);
    const edited = after.ok ? editedIds(before.configuration, after.value.configuration) : undefined;
    if (!after.ok || edited === undefined) return undefined;
    before = after.value;
    stages.push(before.configuration);
    ids.push(...edited);
  }
  return scopeAcross(stages, subject.service, ids);
}

/** Undefined for a procedure that works on the disks or files of nodes. */
function changesOf({ kind, input }: Pick<DrivenClaim, 'kind' | 'input'>): readonly Change[] | undefined {
  if (isDeployKind(kind) || kind === 'service-publish' || kind === databaseRestartKind) return [];
  if (kind === 'service-add') return [(input as ServiceAddition).change];
  if (kind === 'service-remove') return [(input as ServiceRemoval).stop];
  if (kind !== 'service-set') return undefined;
  const { change, finish, guard } = input as ServiceChange;
  return guard === undefined ? [change, finish ?? []].flat() : undefined;
}

/** The resources that differ, or whose constraints do. Undefined if anything else differs, such as a cluster property. */
function editedIds(before: Configuration, after: Configuration): readonly string[] | undefined {
  const { edits } = diff({ ...emptyCib, configuration: before }, { ...emptyCib, configuration: after });
  const constraints = [...before.constraints, ...after.constraints];
  const ids: string[] = [];
  for (const edit of edits) {
    const [, section, element = edit.type === 'set' ? undefined : edit.value] = edit.path;
    const { id } = (element ?? {}) as { readonly id?: string };
    if (id === undefined || (section !== 'resources' && section !== 'constraints')) return undefined;
    ids.push(...(section === 'resources' ? [id] : constraints.filter((one) => one.id === id).flatMap(namedResources)));
  }
  return ids;
}

function scopeAcross(stages: readonly Configuration[], service: string, ids: readonly string[]): Scope | undefined {
  const keys = new Set([resourceKey(service)]);
  for (const configuration of stages) {
    const services = servicesOfConfiguration(configuration);
    const related = relatedIds(
      configuration,
      services.map((one) => one.ids),
      ids,
    );
    const primitives = allPrimitives(configuration.resources).filter(({ id }) => related.has(id));
    if (primitives.some(runsNode)) return undefined;
    for (const id of related) keys.add(resourceKey(id));
    for (const key of primitives.flatMap(programKeys)) keys.add(key);
    for (const one of services.filter(({ name }) => related.has(name))) {
      for (const { ip } of one.addresses) keys.add(`address:${ip.toLowerCase()}`);
      for (const port of checkedPorts(configuration, one)) keys.add(`port:${port}`);
    }
  }
  const sorted = [...keys].toSorted();
  return sorted.join(' ').length > scopeCharactersMax ? undefined : { service, keys: sorted };
}

/** The ids that are connected to `ids`, directly or not, by being one service or by an order or a colocation. */
function relatedIds(
  { resources, constraints, tags }: Configuration,
  services: readonly (readonly string[])[],
  ids: readonly string[],
): ReadonlySet<string> {
  const primitives = allPrimitives(resources);
  // A constraint on a tag or a template applies to its resources.
  const expanded = (id: string): readonly string[] => [
    id,
    ...tags.flatMap((tag) => (tag.id === id ? tag.members : [])),
    ...primitives.flatMap((one) => (one.template === id ? one.id : [])),
  ];
  const groups = [
    ...services,
    ...resources.map((top) => resourcesWithin(top).map(({ id }) => id)),
    ...constraints
      .filter(({ kind }) => kind === 'order' || kind === 'colocation')
      .map((constraint) => namedResources(constraint).flatMap(expanded)),
  ];
  const groupsOf = Map.groupBy(
    groups.flatMap((group) => group.map((id) => ({ id, group }))),
    ({ id }) => id,
  );
  const related = new Set(ids.flatMap(expanded));
  for (const id of related)
    for (const { group } of groupsOf.get(id) ?? []) for (const other of group) related.add(other);
  return related;
}

/** Any other service may run on a remote or guest node. */
const runsNode = ({ agent, meta }: Primitive): boolean =>
  (agent !== undefined && isRemoteAgent(agent)) || unconditionalValues(meta).has('remote-node');

function programKeys({ agent, parameters }: Primitive): readonly string[] {
  if (agent === undefined) return [];
  if (isComposeAgent(agent)) return [`compose:${encodeURI(unconditionalValues(parameters).get('directory') ?? '')}`];
  const unit = ownUnit(agent);
  return unit === undefined ? [] : [`unit:${unit}`];
}
