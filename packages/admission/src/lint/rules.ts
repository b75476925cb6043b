/**
 * The configuration rules that need nothing but the configuration. `admitChange` applies them to what a change touches;
 * `verify` and `status` apply them to the whole configuration.
 */
import { changedElements, type Configuration } from '@systole/cib';
import { fromConfiguration } from '@systole/language/model/items';
import { dates } from './dates.ts';
import { addedFindings } from './finding.ts';
import { identifierViolations } from './identifiers.ts';
import { instanceViolations } from './instances.ts';
import { nameViolations } from './names.ts';
import {
  danglingReferences,
  incompleteConstraints,
  patternViolations,
  unknownMembers,
  unknownNodes,
  unknownUtilization,
} from './references.ts';
import { scoreAttributes } from './score-attributes.ts';
import type { Violation } from './violation.ts';

/** Rules about single elements. They give the same result for any part of a configuration as for the whole. */
function elementViolations(part: Configuration): readonly Violation[] {
  const items = fromConfiguration(part);
  return [
    ...items.flatMap(identifierViolations),
    ...nameViolations(part),
    ...instanceViolations(part),
    ...patternViolations(part),
    ...incompleteConstraints(part),
    ...dates(items),
    ...items.flatMap(scoreAttributes),
  ];
}

/** Rules about what elements refer to. Deleting one element can break another, so they read the whole configuration. */
const relationViolations = (configuration: Configuration): readonly Violation[] => [
  ...danglingReferences(configuration),
  ...unknownMembers(configuration),
  ...unknownNodes(configuration),
  ...unknownUtilization(configuration),
];

export const configurationViolations = (configuration: Configuration): readonly Violation[] => [
  ...elementViolations(configuration),
  ...relationViolations(configuration),
];

/** The violations that `after` has and `before` has not. Unchanged elements are checked only for what they refer to. */
export function addedViolations(before: Configuration, after: Configuration): readonly Violation[] {
  const [replaced, changed] = [touched(after, before), touched(before, after)];
  const relations = relationViolations(after);
  return [
    ...addedFindings(elementViolations(replaced), elementViolations(changed)),
    ...(relations.length === 0 ? [] : addedFindings(relationViolations(before), relations)),
  ];
}

/** The elements of `to` that differ from `from`, with the few others that their meaning depends on. */
function touched(from: Configuration, to: Configuration): Configuration {
  const part = changedElements(from, to);
  const sets = (section: 'options' | 'resourceDefaults' | 'operationDefaults'): Configuration['options'] =>
    from[section] === to[section] ? [] : to[section];
  const used = new Set(
    fromConfiguration(part).flatMap((item) => (item.kind === 'primitive' ? (item.value.template ?? []) : [])),
  );
  const templates = to.resources.filter((one) => used.has(one.id) && !part.resources.includes(one));
  return {
    ...part,
    options: sets('options'),
    resourceDefaults: sets('resourceDefaults'),
    operationDefaults: sets('operationDefaults'),
    resources: [...templates, ...part.resources],
  };
}
