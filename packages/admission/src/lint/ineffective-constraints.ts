/** Finds constraints that are valid, but do not do what they appear to. */
import { allPrimitives, type Configuration, type Constraint, type Resource, type Rule } from '@systole/cib';
import { type Finding, isYes, values } from './finding.ts';
import { warning } from './violation.ts';

export function ineffective(configuration: Configuration): readonly Finding[] {
  const withoutRoles = new Set(configuration.resources.flatMap((one) => idsWithoutRoles(configuration, one)));
  const defined = new Set(
    configuration.nodes.flatMap(({ attributes }) => attributes.flatMap(({ pairs }) => pairs.map(({ name }) => name))),
  );
  return configuration.constraints.flatMap((constraint) => {
    const { id } = constraint;
    const misused = rolesIn(constraint).filter(([resource]) => withoutRoles.has(resource));
    const tested = constraint.kind === 'location' ? constraint.rules.flatMap(attributesIn) : [];
    return [
      ...misused.map(([resource, what]) =>
        warning(
          ['constraint.noRole', id, resource, what],
          `${id} refers to ${resource}:${what}, but ${resource} is not promotable, so that has no effect`,
          `${constraint.kind === 'order' ? `write ${resource}:start or ${resource}:stop` : 'remove the role'}, or name a clone with promotable=true`,
        ),
      ),
      ...(tested.includes('uname') && !defined.has('uname')
        ? [
            warning(
              ['rule.uname', id],
              `${id} tests the attribute uname, which no node has`,
              'write #uname for the name of the node',
            ),
          ]
        : []),
    ];
  });
}

/** The ids in a top-level resource, unless it may be promotable. */
function idsWithoutRoles({ resourceDefaults }: Configuration, resource: Resource): readonly string[] {
  if (resource.kind === 'bundle' || resource.kind === 'template') return [];
  const members = allPrimitives([resource]).map(({ id }) => id);
  if (resource.kind !== 'clone') return [resource.id, ...members];
  const setting = values(resource.meta, 'promotable') ?? values(resourceDefaults, 'promotable');
  return resource.isLegacyMaster === true || isYes(setting) ? [] : [resource.id, resource.member.id, ...members];
}

const ofPromotables: ReadonlySet<string> = new Set(['promote', 'demote', 'Promoted', 'Unpromoted']);

/** Each resource that a colocation or order names, with the role or action that only a promotable clone has. */
function rolesIn(constraint: Constraint): readonly (readonly [resource: string, what: string])[] {
  if (constraint.kind !== 'colocation' && constraint.kind !== 'order') return [];
  const ends =
    constraint.kind === 'order'
      ? [
          [constraint.first, constraint.firstAction],
          [constraint.then, constraint.thenAction ?? constraint.firstAction],
        ]
      : [
          [constraint.dependent, constraint.dependentRole],
          [constraint.primary, constraint.primaryRole],
        ];
  const inSets = (constraint.sets ?? []).flatMap(({ members, action, role }) =>
    members.map((member) => [member, constraint.kind === 'order' ? action : role]),
  );
  return [...ends, ...inSets].flatMap(([resource, what = '']) =>
    resource !== undefined && ofPromotables.has(what) ? [[resource, what] as const] : [],
  );
}

const attributesIn = ({ expressions }: Rule): readonly string[] =>
  expressions.flatMap((one) =>
    one.type === 'rule' ? attributesIn(one.rule) : one.type === 'attribute' ? one.attribute : [],
  );
