/**
 * Renders the configuration as a Graphviz or Mermaid diagram. Resources are boxes, with their members nested inside,
 * and constraints are arrows:
 * - order: solid, pointing to the resource that starts later
 * - colocation: dashed, pointing to the resource that is placed first
 * - location: dotted, pointing to the node
 *
 * A constraint that one arrow cannot express (resource sets, tickets, rules and patterns) is drawn as a diamond.
 */
import { type Constraint, formatScore, type ResourceSet } from '@systole/cib';
import { isResource, type Item, membersOf } from '@systole/language/model/items';
import { words } from '@systole/language/print/sets';

interface Box {
  readonly name: string;
  readonly label: string;
  readonly shape: 'resource' | 'node' | 'constraint';
}

type Line = 'solid' | 'dashed' | 'dotted';

interface Arrow {
  readonly from: string;
  readonly to: string;
  readonly label: string;
  readonly line: Line;
}

interface Picture {
  readonly boxes: readonly Box[];
  /** Maps the box of each group, clone or bundle to the boxes of its members. */
  readonly members: ReadonlyMap<string, readonly string[]>;
  readonly arrows: readonly Arrow[];
}

export type GraphLanguage = 'dot' | 'mermaid';
export const graphLanguages: readonly GraphLanguage[] = ['dot', 'mermaid'];

export const configurationGraph = (items: readonly Item[], language: GraphLanguage): string => {
  const picture = pictureOf(items);
  return language === 'dot' ? asDot(picture) : asMermaid(picture);
};

// --- building the diagram --------------------------------------------------------------------------------------

// A node or constraint may have the same ID as a resource, so box names include the kind.
const resourceBox = (id: string): string => `resource ${id}`;
const nodeBox = (id: string): string => `node ${id}`;
const constraintBox = (id: string): string => `constraint ${id}`;

function pictureOf(items: readonly Item[]): Picture {
  const boxes = new Map<string, Box>();
  const members = new Map<string, readonly string[]>();
  const arrows: Arrow[] = [];
  for (const item of items) {
    if (item.kind === 'node') boxes.set(nodeBox(item.id), { name: nodeBox(item.id), label: item.id, shape: 'node' });
    if (!isResource(item)) continue;
    const name = resourceBox(item.id);
    boxes.set(name, { name, label: labelOf(item), shape: 'resource' });
    if (item.kind !== 'primitive') members.set(name, membersOf(item).map(resourceBox));
  }
  for (const item of items) {
    if (item.kind !== 'constraint') continue;
    const drawn = arrowsOf(item.value);
    if (drawn.length === 0 || drawn.some(({ from }) => from === constraintBox(item.id))) {
      const name = constraintBox(item.id);
      boxes.set(name, { name, label: `${item.value.kind} ${item.id}`, shape: 'constraint' });
    }
    arrows.push(...drawn);
  }
  return {
    boxes: [...boxes.values()],
    members,
    arrows: arrows.filter(({ to, from }) => boxes.has(to) && boxes.has(from)),
  };
}

function labelOf(item: Item): string {
  if (item.kind !== 'primitive') return `${item.kind} ${item.id}`;
  const { agent, template } = item.value;
  if (agent === undefined) return `${item.id}\n@${template ?? ''}`;
  return `${item.id}\n${[agent.class, agent.provider, agent.type].filter((part) => part !== undefined).join(':')}`;
}

/** Puts the ID on its own line, because long labels make the diagram wide. */
const titled = (id: string, ...parts: readonly (string | undefined)[]): string => {
  const details = words(...parts);
  return details === '' ? id : `${id}\n${details}`;
};

const scoreOf = (score: number | undefined): string | undefined =>
  score === undefined ? undefined : formatScore(score);

/** Formats the actions or roles of both sides of a constraint: `(promote, start)`. */
const aspects = (first: string | undefined, second: string | undefined): string | undefined =>
  first === undefined && second === undefined ? undefined : `(${first ?? '-'}, ${second ?? '-'})`;

function arrowsOf(constraint: Constraint): readonly Arrow[] {
  const self = constraintBox(constraint.id);
  const toSets = (sets: readonly ResourceSet[], line: Line): readonly Arrow[] =>
    sets.flatMap((set, index) =>
      set.members.map((member) => ({
        from: self,
        to: resourceBox(member),
        label: words(`set ${index + 1}`, set.action, set.role),
        line,
      })),
    );
  switch (constraint.kind) {
    case 'order': {
      const { id, first, then, sets, firstAction, thenAction, orderKind } = constraint;
      if (sets !== undefined) return toSets(sets, 'solid');
      if (first === undefined || then === undefined) return [];
      const kind = orderKind ?? (constraint.score === 0 ? 'Optional' : undefined);
      const label = titled(id, kind === 'Mandatory' ? undefined : kind, aspects(firstAction, thenAction));
      return [{ from: resourceBox(first), to: resourceBox(then), label, line: 'solid' }];
    }
    case 'colocation': {
      const { id, score, dependent, primary, dependentRole, primaryRole, sets } = constraint;
      if (sets !== undefined) return toSets(sets, 'dashed');
      if (dependent === undefined || primary === undefined) return [];
      const label = titled(id, scoreOf(score), aspects(dependentRole, primaryRole));
      return [{ from: resourceBox(dependent), to: resourceBox(primary), label, line: 'dashed' }];
    }
    case 'location': {
      const { id, resource, node, score, role, sets, pattern } = constraint;
      const label = titled(id, scoreOf(score), role);
      if (resource !== undefined && node !== undefined)
        return [{ from: resourceBox(resource), to: nodeBox(node), label, line: 'dotted' }];
      const subjects = sets !== undefined ? toSets(sets, 'dotted') : [];
      const named: Arrow[] =
        resource === undefined
          ? []
          : [{ from: self, to: resourceBox(resource), label: words('rule', role), line: 'dotted' }];
      const details = words(pattern && `/${pattern}/`, scoreOf(score));
      const target: Arrow[] =
        node === undefined ? [] : [{ from: self, to: nodeBox(node), label: details, line: 'dotted' }];
      return [...subjects, ...named, ...target];
    }
    case 'ticket': {
      const { ticket, resource, role, sets, lossPolicy } = constraint;
      if (sets !== undefined) return toSets(sets, 'dotted');
      if (resource === undefined) return [];
      return [{ from: self, to: resourceBox(resource), label: words(ticket, role, lossPolicy), line: 'dotted' }];
    }
  }
}

// --- output formats --------------------------------------------------------------------------------------------

/**
 * Writes the boxes, nesting members inside their container. A container also gets its own box, as the target for
 * arrows.
 */
function writeBoxes(
  { boxes, members }: Picture,
  write: {
    box(box: Box): string;
    begin(box: Box): string;
    chain?(names: readonly string[]): string;
    readonly end: string;
  },
): readonly string[] {
  const byName = new Map(boxes.map((box) => [box.name, box]));
  const inner = new Set([...members.values()].flat());
  const lines: string[] = [];
  const put = (box: Box, indent: string): void => {
    const parts = members.get(box.name);
    if (parts === undefined) {
      lines.push(indent + write.box(box));
      return;
    }
    lines.push(indent + write.begin(box), `${indent}  ${write.box(box)}`);
    for (const part of parts) {
      const member = byName.get(part);
      if (member !== undefined) put(member, `${indent}  `);
    }
    if (write.chain !== undefined) lines.push(`${indent}  ${write.chain([box.name, ...parts])}`);
    lines.push(indent + write.end);
  };
  for (const box of boxes) if (!inner.has(box.name)) put(box, '  ');
  return lines;
}

const dotQuote = (text: string): string =>
  `"${text.replaceAll('\\', '\\\\').replaceAll('"', '\\"').replaceAll('\n', '\\n')}"`;

const dotShapes: Readonly<Record<Box['shape'], string>> = { resource: 'box', node: 'ellipse', constraint: 'diamond' };

function asDot(picture: Picture): string {
  const boxes = writeBoxes(picture, {
    box: ({ name, label, shape }) => `${dotQuote(name)} [label=${dotQuote(label)} shape=${dotShapes[shape]}];`,
    begin: ({ name }) => `subgraph ${dotQuote(`cluster ${name}`)} {`,
    // Invisible edges stack the members vertically, in start order.
    chain: (names) => `${names.map(dotQuote).join(' -> ')} [style=invis weight=10];`,
    end: '}',
  });
  const arrows = picture.arrows.map(
    ({ from, to, label, line }) => `  ${dotQuote(from)} -> ${dotQuote(to)} [label=${dotQuote(label)} style=${line}];`,
  );
  const attributes = [
    '  graph [style=rounded color=gray50 ranksep=0.3];',
    '  node [fontname="sans-serif"];',
    '  edge [fontname="sans-serif" fontsize=10];',
  ];
  return ['digraph configuration {', ...attributes, ...boxes, ...arrows, '}', ''].join('\n');
}

const mermaidQuote = (text: string): string =>
  `"${text.replaceAll('&', '&amp;').replaceAll('"', '&quot;').replaceAll('<', '&lt;').replaceAll('\n', '<br>')}"`;

// Mermaid has no distinct dashed style, so a colocation is a dotted line that ends in a circle.
const mermaidLines: Readonly<Record<Line, string>> = { solid: '-->', dashed: '-.-o', dotted: '-.->' };

function asMermaid(picture: Picture): string {
  const names = new Map(picture.boxes.map(({ name }, index) => [name, `b${index}`]));
  const nameOf = (name: string): string => names.get(name) ?? name;
  const boxes = writeBoxes(picture, {
    box: ({ name, label, shape }) => {
      const text = mermaidQuote(label);
      if (shape === 'node') return `${nameOf(name)}([${text}])`;
      return shape === 'constraint' ? `${nameOf(name)}{${text}}` : `${nameOf(name)}[${text}]`;
    },
    begin: ({ name }) => `subgraph ${nameOf(name)}_all [" "]`,
    end: 'end',
  });
  const arrows = picture.arrows.map(
    ({ from, to, label, line }) => `  ${nameOf(from)} ${mermaidLines[line]}|${mermaidQuote(label)}| ${nameOf(to)}`,
  );
  return ['flowchart LR', ...boxes, ...arrows, ''].join('\n');
}
