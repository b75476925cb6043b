/**
 * Resolves `allow-duplicates`, which declares that a second copy of a resource does no harm. The recovery class must not
 * depend on the time or the node, so sets with rules are ignored.
 */
import { traitsOf } from '@systole/ra/traits';
import type { AttributeSet } from '../model/attributes.ts';
import type { Configuration } from '../model/configuration.ts';
import type { AgentName, Resource } from '../model/resources.ts';
import { metaAttribute, unconditionalValues } from '../options/read.ts';
import { references } from '../rules/references.ts';
import { statesIn } from './agent-state.ts';
import { makesPromotable, possiblePairs } from './possible-meta.ts';
import { allPrimitives, membersOf, templatesIn } from './primitives.ts';

const name = 'allow-duplicates';

/** Why a second copy is harmless. `from` is the resource or template that has the attribute, or `rsc_defaults`. */
export type Allowance = { readonly type: 'allow-duplicates'; readonly from: string } | { readonly type: 'node-check' };

const fromDefaults = 'rsc_defaults';

export const isNodeCheckAgent = (agent: AgentName | undefined): boolean => traitsOf(agent).isNodeCheck === true;

/** keepalived's notify scripts only follow an address, so their roles protect no data. */
export const hasOnlyNotifyAgents = (resource: Resource): boolean =>
  allPrimitives([resource]).every(({ agent }) => traitsOf(agent).feature === 'notify');

/** An explicit value: the allowance, or false. */
type Setting = Allowance | false | undefined;

/** The primitives of which a second copy is harmless, and the groups and clones that contain no others. */
export function allowancesIn(configuration: Configuration): ReadonlyMap<string, Allowance> {
  const referenced = references(configuration);
  const templates = templatesIn(configuration.resources);
  const settingIn = (from: string, sets: readonly AttributeSet[]): Setting => {
    const values = sets.length === 0 ? undefined : unconditionalValues(sets, referenced);
    return values?.has(name) === true ? metaAttribute(values, name) && { type: name, from } : undefined;
  };
  const byDefault = settingIn(fromDefaults, configuration.resourceDefaults) ?? false;

  // A role exists to keep one writer, so a default never covers it, even if the clone is promotable only under a rule.
  const hasRoles = (resource: Resource): boolean =>
    resource.kind === 'clone' &&
    possiblePairs([...resource.meta, ...configuration.resourceDefaults], referenced).some(makesPromotable) &&
    !hasOnlyNotifyAgents(resource);

  // Data is never exposed by inheritance, and a default covers only what is known to keep no state.
  const stateOf = statesIn(configuration);
  const reaches = (allowance: Allowance, resource: Resource, top: Resource): boolean => {
    if (resource.kind !== 'primitive' || allowance.type !== name || allowance.from === resource.id) return true;
    const state = stateOf(resource, top);
    return allowance.from === fromDefaults ? state === 'none' : state !== 'data';
  };

  const resolve = (isCheck: (agent: AgentName | undefined) => boolean): ReadonlyMap<string, Allowance> => {
    const allowances = new Map<string, Allowance>();
    const visit = (resource: Resource, top: Resource, inherited: Setting): Allowance | false => {
      // A bundle's containers and connections are not covered by its primitive's promise.
      if (resource.kind === 'template' || resource.kind === 'bundle') return false;
      const template = resource.kind === 'primitive' ? templates.get(resource.template ?? '') : undefined;
      const own =
        settingIn(resource.id, resource.meta) ?? (template && settingIn(template.id, template.meta)) ?? inherited;
      const members = membersOf(resource).map((member) => visit(member, top, own));
      const byNature = resource.kind === 'primitive' && isCheck(resource.agent ?? template?.agent);
      const alone = own ?? (byDefault === false && byNature ? ({ type: 'node-check' } as const) : byDefault);
      const allowance = members.includes(false) ? false : (members[0] ?? alone);
      if (allowance === false || !reaches(allowance, resource, top)) return false;
      allowances.set(resource.id, allowance);
      return allowance;
    };
    for (const resource of configuration.resources) visit(resource, resource, hasRoles(resource) ? false : undefined);
    return allowances;
  };

  // A configuration that does not use `allow-duplicates` is planned as Pacemaker plans it.
  const found = resolve((agent) => traitsOf(agent).feature === 'node-check');
  return found.values().some(({ type }) => type === name) ? resolve(isNodeCheckAgent) : found;
}
