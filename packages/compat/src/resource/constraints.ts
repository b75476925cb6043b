/** `crm_resource --constraints` and `--stack`: the location and colocation constraints that apply to a resource. */
import { formatScore, type XmlOutput } from '@systole/cib';
import { byImportance, type Instance, readConstraints, topOf } from '@systole/pe';
import { type CommandOutput, success } from '../call/command-context.ts';
import { element } from '../call/result-xml.ts';
import { type Item, optional, section } from '../monitor/list.ts';
import type { CallAbout } from './call.ts';

type Constraints = ReturnType<typeof readConstraints>;
type Colocation = Constraints['colocations'][number];

/** The report is a tree. The text format shows its nesting; XML lists its constraints in the same order. */
interface Branch extends Item {
  readonly items: readonly Branch[];
  readonly xml?: XmlOutput;
}

const titled = (text: string, items: readonly Branch[]): readonly Branch[] =>
  items.length === 0 ? [] : [{ text, items }];
const entry = (text: string, xml: XmlOutput, items: readonly Branch[] = []): Branch => ({
  text,
  xml,
  items,
  isBare: true,
});
const elementsOf = ({ xml, items }: Branch): readonly XmlOutput[] => [xml ?? [], items.flatMap(elementsOf)].flat();

/** The two directions in which colocations can be followed. */
const directions = [
  { from: 'primary', to: 'dependent', roleWord: 'needs', title: (id: string) => `Resources colocated with ${id}` },
  { from: 'dependent', to: 'primary', roleWord: 'with', title: (id: string) => `Resources ${id} is colocated with` },
] as const;

const colocationElement = (colocation: Colocation): XmlOutput =>
  element('rsc_colocation', {
    id: colocation.id,
    rsc: colocation.dependent.id,
    'with-rsc': colocation.primary.id,
    score: formatScore(colocation.score),
    'node-attribute': colocation.nodeAttribute === '#uname' ? undefined : colocation.nodeAttribute,
    'rsc-role': colocation.dependentRole,
    'with-rsc-role': colocation.primaryRole,
  });

function locationTree({ locationsOf }: Constraints, resource: Instance): readonly Branch[] {
  const rows = (locationsOf.get(resource) ?? [])
    .toReversed()
    .flatMap(({ id, scores }) =>
      scores.map(({ node, score }) => ({ node: node.name, rsc: resource.id, id, score: formatScore(score) })),
    );
  return titled(
    'Locations',
    rows.map((row) =>
      entry(`Node ${row.node} (score=${row.score}, id=${row.id}, rsc=${row.rsc})`, element('rsc_location', row)),
    ),
  );
}

/** Follows colocations in one direction for at most `depth` steps. Each resource is expanded once. */
function colocationTree(
  constraints: Constraints,
  root: Instance,
  { from, to, roleWord, title }: (typeof directions)[number],
  depth: number,
): readonly Branch[] {
  const sorted = constraints.colocations.toSorted((a, b) => byImportance(a[to], b[to]));
  const edges = Map.groupBy(sorted, (colocation) => colocation[from]);
  const expanded = new Set<Instance>();
  const expand = (resource: Instance, steps: number): readonly Branch[] => {
    if (steps === 0) return [];
    expanded.add(resource);
    return titled(
      title(resource.id),
      (edges.get(resource) ?? []).map((edge) => follow(edge, steps - 1)),
    );
  };
  const follow = (edge: Colocation, steps: number): Branch => {
    const [other, xml] = [edge[to], colocationElement(edge)];
    if (expanded.has(other)) return entry(`${other.id} (id=${edge.id} - loop)`, xml);
    const role = optional`, ${roleWord} role=${edge.primaryRole}`;
    const details = [...locationTree(constraints, other), ...expand(other, steps)];
    return entry(`${other.id} (score=${formatScore(edge.score)}${role}, id=${edge.id})`, xml, details);
  };
  return expand(root, depth);
}

export function showConstraints({ args, command, state, resource }: CallAbout): CommandOutput {
  const constraints = readConstraints(state);
  const root = args.has('force') ? resource : topOf(resource, true);
  const depth = command === 'stack' ? Infinity : 1;
  const trees = [
    ...locationTree(constraints, root),
    ...directions.flatMap((direction) => colocationTree(constraints, root, direction, depth)),
  ];
  return {
    ...success(...trees.flatMap(({ text, items }) => section(text, items))),
    xml: [element('constraints', {}, trees.flatMap(elementsOf))],
  };
}
