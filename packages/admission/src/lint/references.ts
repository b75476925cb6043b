/**
 * Rules for what a configuration refers to by name: id-refs, nodes, fence devices, utilization attributes and patterns.
 */
import {
  allPrimitives,
  type AttributeSet,
  clusterOption,
  type Configuration,
  type Constraint,
  nodesOutside,
  references,
  type Resource,
  type Rule,
} from '@systole/cib';
import { compilePosixRegex } from '@systole/kernel/posix-regex';
import { danglingMembers } from '@systole/language/draft/checks';
import { fromConfiguration } from '@systole/language/model/items';
import { forEachReference } from '@systole/language/model/walk';
import { nearest } from '@systole/language/text/suggest';
import { excerpt, invalid, type Violation, warning } from './violation.ts';

export function patternViolations({ constraints, fencingLevels }: Configuration): readonly Violation[] {
  const check = (id: string, pattern: string, hasDigitEscapes: boolean): readonly Violation[] => {
    const compiled = compilePosixRegex(pattern, { hasDigitEscapes });
    if (compiled.ok) return [];
    const text = `${id}: "${excerpt(pattern)}" is not a valid regular expression: ${compiled.error}`;
    return [
      invalid(['pattern.invalid', id, excerpt(pattern)], text, 'use POSIX extended syntax, for example ^web-.*$'),
    ];
  };
  return [
    ...constraints.flatMap((one) =>
      one.kind === 'location' && one.pattern !== undefined ? check(one.id, one.pattern.replace(/^!/, ''), false) : [],
    ),
    ...fencingLevels.flatMap(({ id, target }) => (target.type === 'pattern' ? check(id, target.pattern, true) : [])),
  ];
}

/**
 * Finds constraints with missing attributes. The shell cannot express these, but XML and JSON can; the policy engine
 * would ignore them.
 */
export const incompleteConstraints = ({ constraints }: Configuration): readonly Violation[] =>
  constraints.flatMap((constraint) => {
    const { id, kind } = constraint;
    const missing = missingIn(constraint);
    if (missing !== undefined)
      return invalid(
        ['constraint.incomplete', id, missing],
        `${kind} constraint ${id} has no ${missing}`,
        `add ${missing}`,
      );
    const hasNoScore = kind === 'colocation' && constraint.sets === undefined && constraint.score === undefined;
    return hasNoScore
      ? warning(
          ['colocation.noScore', id],
          `colocation constraint ${id} has no score, so it has no effect`,
          'add a score',
        )
      : [];
  });

/** Returns the XML name of the first missing attribute. */
function missingIn(constraint: Constraint): string | undefined {
  const hasSets = (constraint.sets?.length ?? 0) > 0;
  const firstAbsent = (fields: Readonly<Record<string, unknown>>): string | undefined =>
    Object.keys(fields).find((name) => fields[name] === undefined);
  switch (constraint.kind) {
    case 'location': {
      const { resource, pattern, node, score, rules } = constraint;
      return firstAbsent({
        ...(hasSets ? {} : { rsc: resource ?? pattern }),
        ...(rules.length > 0 ? {} : { node, score }),
      });
    }
    case 'colocation':
      return hasSets ? undefined : firstAbsent({ rsc: constraint.dependent, 'with-rsc': constraint.primary });
    case 'order':
      return hasSets
        ? undefined
        : firstAbsent({ first: constraint.first, 'then (the second resource)': constraint.then });
    case 'ticket':
      return hasSets ? undefined : firstAbsent({ rsc: constraint.resource });
  }
}

/**
 * Finds unknown members of fencing levels and tags. Only a warning, because Pacemaker's tools may delete a fence device
 * before its level.
 */
export function unknownMembers(configuration: Configuration): readonly Violation[] {
  const { fencingLevels, tags } = configuration;
  if (fencingLevels.length === 0 && tags.every(({ members }) => members.length === 0)) return [];
  return danglingMembers(fromConfiguration(configuration)).map(({ item: { id }, name, message }) =>
    warning(['reference.invalid', id, name], message, 'correct the name, or define the missing element'),
  );
}

type Reference = Parameters<Parameters<typeof forEachReference>[1]>;

/** Resources are immutable and shared between versions of the configuration, so each is searched once. */
const idRefsOf = new WeakMap<Resource, boolean>();

function hasIdRef(resource: Resource): boolean {
  let has = idRefsOf.get(resource);
  if (has === undefined) idRefsOf.set(resource, (has = JSON.stringify(resource).includes('"idRef":')));
  return has;
}

/** A dangling id-ref would silently drop the parameters, rule or operations that it refers to. */
export function danglingReferences(configuration: Configuration): readonly Violation[] {
  const known = references(configuration);
  const resolve = (...[name, kind]: Reference): object | undefined =>
    kind === 'pair' || kind === 'rule' || kind === 'operation' || kind === 'operations'
      ? known[kind](name)
      : known.set(name);
  const found: Violation[] = [];
  const referring = {
    ...configuration,
    resources: configuration.resources.filter(hasIdRef),
    constraints: configuration.constraints.filter((one) => one.kind === 'location' && one.rules.length > 0),
  };
  for (const item of fromConfiguration(referring)) {
    forEachReference(item, (name, kind) => {
      if (resolve(name, kind) !== undefined) return;
      const text = `${item.id} refers to "${excerpt(name)}" (id-ref), which does not exist`;
      found.push(
        invalid(
          ['reference.danglingIdRef', item.id, excerpt(name)],
          text,
          `correct the id-ref, or remove it from ${item.id} first`,
        ),
      );
    });
  }
  return found;
}

const nodesIn = ({ expressions }: Rule): readonly string[] =>
  expressions.flatMap((one) => {
    if (one.type === 'rule') return nodesIn(one.rule);
    const isName =
      one.type === 'attribute' && one.attribute === '#uname' && (one.valueSource ?? 'literal') === 'literal';
    return isName && (one.operation === 'eq' || one.operation === 'ne') ? (one.value ?? []) : [];
  });

/** Members, remote nodes, guest nodes and bundle replicas. */
export const nodeNames = (configuration: Configuration): readonly string[] => [
  ...new Set([...configuration.nodes, ...nodesOutside(configuration)].map(({ name }) => name)),
];

/** Only a warning: the node may join later. A configuration without nodes is a file that is not loaded yet. */
export function unknownNodes(configuration: Configuration): readonly Violation[] {
  const { nodes, constraints, fencingLevels } = configuration;
  if (nodes.length === 0) return [];
  const configured = new Set(nodes.map(({ name }) => name.toLowerCase()));
  const named = [
    ...constraints.flatMap((one) =>
      one.kind === 'location'
        ? [...(one.node === undefined ? [] : [one.node]), ...one.rules.flatMap(nodesIn)].map((node) => ({
            id: one.id,
            node,
          }))
        : [],
    ),
    ...fencingLevels.flatMap(({ id, target }) => (target.type === 'node' ? [{ id, node: target.name }] : [])),
  ].filter(({ node }) => !configured.has(node.toLowerCase()));
  if (named.length === 0) return [];
  const names = nodeNames(configuration);
  const known = new Set(names.map((name) => name.toLowerCase()));
  return named
    .filter(({ node }) => !known.has(node.toLowerCase()))
    .map(({ id, node }) =>
      warning(
        ['node.unknown', id, excerpt(node)],
        `${id} refers to the node "${excerpt(node)}", which does not exist`,
        'correct the name, or ignore this if the node has not joined yet',
      ),
    );
}

const namesIn = (sets: readonly AttributeSet[]): readonly string[] =>
  sets.flatMap(({ pairs }) => pairs.flatMap(({ name, value }) => (name === undefined || value === '0' ? [] : name)));

/**
 * A node has a capacity of 0 for an attribute that it does not define, so a resource that needs one can run nowhere.
 */
export function unknownUtilization(configuration: Configuration): readonly Violation[] {
  const { nodes, resources } = configuration;
  if (nodes.length === 0 || clusterOption(configuration, 'placement-strategy') === 'default') return [];
  const offered = [...new Set(nodes.flatMap(({ utilization }) => namesIn(utilization)))];
  return [...allPrimitives(resources), ...resources.filter((one) => one.kind === 'template')].flatMap(
    ({ id, utilization }) =>
      namesIn(utilization)
        .filter((name) => !offered.includes(name))
        .map((name) => {
          const near = nearest(name, offered) ?? offered.find((each) => each.startsWith(name) || name.startsWith(each));
          const advice =
            near === undefined ? `systole node utilization NODE set ${name} AMOUNT` : `did you mean ${near}?`;
          return warning(
            ['utilization.unknown', id, name],
            `${id} needs the utilization attribute ${name}, which no node has, so it cannot run`,
            advice,
          );
        }),
  );
}
