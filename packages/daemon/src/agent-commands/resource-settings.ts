/** Resources by name: what they are inside of, where they run, and their parameters, meta attributes and utilization. */
import { type AttributeSet, type Configuration, membersOf, type Primitive, type Resource } from '@systole/cib';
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
 * The sets that a value may be in, the one that counts first: the resource's own, its template's, and for meta attributes
 * those of what holds it and the defaults. An agent asks for `notify` in its own name, and it is its clone that has it.
 */
export function setsFor({ resources, resourceDefaults }: Configuration, line: readonly Resource[], kind: Kind): Sets {
  const [own] = line;
  const template = own?.kind === 'primitive' ? resources.find(({ id }) => id === own.template) : undefined;
  const all = template === undefined || own === undefined ? line : [own, template, ...line.slice(1)];
  if (kind === 'meta') return [...all.flatMap(({ meta }) => meta), ...resourceDefaults];
  return all.slice(0, template === undefined ? 1 : 2).flatMap((one) => (kind in one ? (one as Primitive)[kind] : []));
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
    const [first = { id: `${resource.id}-${kind}`, pairs: [] }, ...rest] = (resource as Primitive)[kind];
    const others = first.pairs.filter((pair) => pair.name !== name);
    const id = first.pairs.find((pair) => pair.name === name)?.id ?? `${first.id ?? resource.id}-${name}`;
    const pairs = value === null ? others : [...others, { id, name, value }];
    const changed = { ...resource, [kind]: [{ ...first, pairs }, ...rest] };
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
