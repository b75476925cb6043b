/** Draws one connected part of the dependency graph: boxes as buttons, arrows as SVG behind them. */
import type { Dependency, ResourceOutline } from '@systole/api';
import type { JSX } from 'preact';
import { useId, useMemo } from 'preact/hooks';
import { StatusIcon } from '../components/status.tsx';
import { countOf, listOf } from '../format.ts';
import type { layOut, Point } from '../model/graph-layout.ts';
import type { Edge, Graph } from '../model/graph.ts';
import { type Instance, isProblem, nodesOf, worstOf } from '../model/states.ts';

export type LayOut = typeof layOut;

/** In pixels at the default font size; `charts.css` has the same sizes in rem. */
const size = { wide: 184, narrow: 136, header: 50, member: 30, character: 6.4, label: 20 };
const membersMax = 8;
/** A drawing shrinks to fit, but no further than this; then it scrolls. */
const zoomMin = 0.62;
/** Below this available width, boxes are narrow. */
const narrowBelow = 480;

const words: Readonly<Record<Dependency['kind'], string>> = {
  order: 'order',
  colocation: 'same node',
  'anti-colocation': 'apart',
};

const labelOf = ({ constraints }: Edge): string =>
  [...new Set(constraints.map(({ kind }) => words[kind]))].toSorted().join(' + ');

const rem = (pixels: number): string => `${pixels / 16}rem`;

/** A clone of one primitive and a bundle are drawn without members. */
const membersOf = ({ kind, members }: ResourceOutline, own: readonly Instance[]): readonly string[] =>
  kind === 'group' || (kind === 'clone' && members.length > 1)
    ? members.filter((id) => own.some(({ name }) => name === id))
    : [];

/** A curve that passes vertically through each of `points`. */
const pathOf = (points: readonly Point[]): string =>
  points
    .map(({ x, y }, index) => {
      const previous = points[index - 1];
      if (previous === undefined) return `M${x} ${y}`;
      const middle = (previous.y + y) / 2;
      return `C${previous.x} ${middle} ${x} ${middle} ${x} ${y}`;
    })
    .join('');

interface Props {
  readonly graph: Graph;
  /** By the id of their top-level resource. */
  readonly instances: ReadonlyMap<string, readonly Instance[]>;
  readonly selected: string;
  readonly onSelect: (name: string) => void;
  readonly layOut: LayOut;
  /** In pixels. */
  readonly availableWidth: number;
}

export function GraphDrawing({
  graph,
  instances,
  selected,
  onSelect,
  layOut: arrange,
  availableWidth,
}: Props): JSX.Element {
  const arrow = useId();
  const boxWidth = availableWidth < narrowBelow ? size.narrow : size.wide;
  const boxes = graph.boxes.map((box) => {
    const rows = Math.min(membersMax + 1, membersOf(box, instances.get(box.id) ?? []).length);
    return { id: box.id, width: boxWidth, height: size.header + rows * size.member + (rows === 0 ? 2 : 6) };
  });
  const edges = graph.edges.map((edge) => ({
    from: edge.from,
    to: edge.to,
    label: { width: labelOf(edge).length * size.character + 14, height: size.label },
  }));
  const layout = useMemo(() => arrange(boxes, edges), [JSON.stringify([boxes, edges])]);
  const zoom = Math.min(1, Math.max(zoomMin, Math.floor((100 * availableWidth) / layout.width) / 100));
  const active = graph.boxes.find(({ id, members }) => id === selected || members.includes(selected))?.id;
  return (
    <div
      class="drawing"
      style={{ width: rem(layout.width), height: rem(layout.height), zoom: String(zoom), '--box-width': rem(boxWidth) }}
    >
      <svg viewBox={`0 0 ${layout.width} ${layout.height}`} aria-hidden="true">
        <marker id={arrow} viewBox="0 0 10 10" refX="9" refY="5" markerWidth="6" markerHeight="6" orient="auto">
          <path d="M0 0L10 5L0 10z" />
        </marker>
        {graph.edges.map((edge, index) => {
          const { points = [], label = { x: 0, y: 0 } } = layout.edges[index] ?? {};
          const width = edges[index]?.label.width ?? 0;
          const isOptional = edge.constraints.every(({ isMandatory }) => !isMandatory);
          const isActive = edge.from === active || edge.to === active;
          return (
            <g
              key={`${edge.from} ${edge.to}`}
              class={`edge ${isOptional ? 'optional' : ''} ${isActive ? 'active' : ''}`}
            >
              <title>{edge.constraints.map(({ text }) => text).join('\n')}</title>
              <path d={pathOf(points)} marker-end={`url(#${arrow})`} />
              <rect x={label.x - width / 2} y={label.y - size.label / 2} width={width} height={size.label} rx="10" />
              <text x={label.x} y={label.y}>
                {labelOf(edge)}
              </text>
            </g>
          );
        })}
      </svg>
      {graph.boxes.map((box, index) => (
        <Box
          key={box.id}
          box={box}
          corner={layout.boxes[index] ?? { x: 0, y: 0 }}
          own={instances.get(box.id) ?? []}
          selected={selected}
          onSelect={onSelect}
        />
      ))}
    </div>
  );
}

interface BoxProps extends Pick<Props, 'selected' | 'onSelect'> {
  readonly box: ResourceOutline;
  readonly corner: Point;
  readonly own: readonly Instance[];
}

function Box({ box, corner, own, selected, onSelect }: BoxProps): JSX.Element {
  const { tone = 'neutral', label = 'Unknown' } = worstOf(own) ?? {};
  const members = membersOf(box, own).flatMap((id) => worstOf(own.filter(({ name }) => name === id)) ?? []);
  // Of a long group, the members with problems are kept.
  const kept = members.toSorted((a, b) => Number(isProblem(b)) - Number(isProblem(a))).slice(0, membersMax);
  const nodes = nodesOf(own);
  const where = nodes.length === 0 ? label : nodes.length > 3 ? countOf(nodes.length, 'node') : listOf(nodes);
  return (
    <div class={`box ${tone}`} style={{ left: rem(corner.x), top: rem(corner.y) }}>
      <button
        type="button"
        class="box-header"
        aria-pressed={selected === box.id}
        title={box.id}
        onClick={() => onSelect(box.id)}
      >
        <StatusIcon tone={tone} />
        <strong>{box.id}</strong>
        <small>
          {box.kind === 'primitive' ? where : `${box.kind} · ${where}`}
          {nodes.length > 0 && <span class="visually-hidden"> {label}</span>}
        </small>
      </button>
      {members
        .filter((member) => kept.includes(member))
        .map(({ name, tone: memberTone, label: state }) => (
          <button
            key={name}
            type="button"
            aria-pressed={selected === name}
            title={`${name}: ${state}`}
            onClick={() => onSelect(name)}
          >
            <StatusIcon tone={memberTone} />
            <span>{name}</span>
            <span class="visually-hidden">{state}</span>
          </button>
        ))}
      {members.length > kept.length && <p class="legend">{members.length - kept.length} more</p>}
    </div>
  );
}
