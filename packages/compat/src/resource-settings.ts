/** Resources by name: what they are inside of, where they run, and their parameters, meta attributes and utilization. */
import {
  type AttributeSet,
  type Configuration,
  membersOf,
  OptionValues,
  type Primitive,
  references,
  type Resource,
  resourceMeta,
  unconditionalValues,
  withAssignment,
} from '@systole/cib';
import { withoutInstance } from './attributes.ts';
import {
  changeConfiguration,
  type CommandContext,
  type CommandOutput,
  exitCodes,
  failure,
} from './call/command-context.ts';

export type Kind = 'parameters' | 'meta' | 'utilization';
type Sets = readonly AttributeSet[];

/** A resource and what holds it, from the inside out; nothing if there is none of that name. */
export function lineOf(resources: readonly Resource[], id: string): readonly Resource[] {
  for (const resource of resources) {
    if (resource.id === id) return [resource];
    const inner = lineOf(membersOf(resource), id);
    if (inner.length > 0) return [...inner, resource];
  }
  return [];
}

/**
 * A value as it applies to a resource: from its own sets, its template's, and for meta attributes from those of its parents and
 * the defaults. An agent asks for `notify` in its own name, and it is its clone that has it. Sets with a rule are a last resort.
 */
export function valueFor(
  configuration: Configuration,
  line: readonly Resource[],
  kind: Kind,
  name: string,
): string | undefined {
  const [own] = line;
  const template =
    own?.kind === 'primitive' ? configuration.resources.find(({ id }) => id === own.template) : undefined;
  const setsOf = (one: Resource | undefined): Sets =>
    one !== undefined && kind in one ? (one as Primitive)[kind] : [];
  const inherited = kind === 'meta' ? [...line.slice(1).map(setsOf), configuration.resourceDefaults] : [];
  const levels = [[...setsOf(template), ...setsOf(own)], ...inherited];
  const known = references(configuration);
  const table = kind === 'meta' ? resourceMeta : {};
  return (
    levels
      .map((sets) => new OptionValues(table, unconditionalValues(sets, known)).written(name))
      .find((value) => value !== undefined) ??
    levels
      .flat()
      .flatMap(({ pairs }) => pairs)
      .find((pair) => pair.name === name)?.value
  );
}

/** Utilization is what agents run uses; meta attributes and parameters may stand at what is around it as well. */
export async function put(
  context: CommandContext,
  setting: { readonly resource: string; readonly kind: Kind; readonly name: string; readonly value: string | null },
): Promise<CommandOutput> {
  const { kind, name, value } = setting;
  return changeConfiguration(context, `${setting.resource} ${kind} ${name}`, (configuration) => {
    const [resource] = lineOf(configuration.resources, withoutInstance(setting.resource));
    if (resource === undefined) return failure(exitCodes.noSuch, `there is no resource ${setting.resource}`);
    if (!(kind in resource)) return failure(exitCodes.usage, `a ${resource.kind} has no ${kind}: ${resource.id}`);
    const assignment = { name, value: value ?? undefined, table: kind === 'meta' ? resourceMeta : undefined };
    const sets = withAssignment((resource as Primitive)[kind], assignment, `${resource.id}-${kind}`);
    const changed = { ...resource, [kind]: sets };
    return { ...configuration, resources: configuration.resources.map((one) => replaced(one, changed)) };
  });
}

/** The resource with what has the id of `changed` in it, or itself, changed. */
function replaced<R extends Resource>(resource: R, changed: Resource): R {
  if (resource.id === changed.id) return changed as R;
  switch (resource.kind) {
    case 'group':
      return { ...resource, members: resource.members.map((one) => replaced(one, changed)) };
    case 'clone':
      return { ...resource, member: replaced(resource.member, changed) };
    case 'bundle':
      return resource.primitive === undefined
        ? resource
        : { ...resource, primitive: replaced(resource.primitive, changed) };
    default:
      return resource;
  }
}

/** Each node once: the members of a group run on the same. */
export function nodesOf(
  context: CommandContext,
  asked: string,
): readonly { readonly node: string; readonly isPromoted: boolean }[] {
  const resource = withoutInstance(asked);
  const rows = context
    .status()
    // What is inside a bundle runs on the nodes that its replicas are.
    .resources.map((row) =>
      row.inside === resource && row.role !== 'Stopped' ? { ...row, rsc: resource, nodes: [row.id] } : row,
    )
    .filter(({ rsc, within }) => withoutInstance(rsc) === resource || within === resource);
  const promoted = new Set(rows.filter(({ role }) => role === 'Promoted').flatMap(({ nodes }) => nodes));
  return [...new Set(rows.flatMap(({ nodes }) => nodes))].map((node) => ({ node, isPromoted: promoted.has(node) }));
}
