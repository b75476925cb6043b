/** Positions boxes and edges with dagre. Loaded on demand, so that the first page does not pay for it. Units are pixels. */
import dagre from '@dagrejs/dagre';

export interface Point {
  readonly x: number;
  readonly y: number;
}

interface Size {
  readonly width: number;
  readonly height: number;
}

export interface Layout extends Size {
  /** Top left corners, in the order of the input. */
  readonly boxes: readonly Point[];
  readonly edges: readonly { readonly points: readonly Point[]; readonly label: Point }[];
}

/** Where an edge meets a box: on its top or bottom side, never at a corner. `box.x` and `box.y` are its centre. */
function portOf(box: Point & Size, towards: Point): Point {
  const reach = box.width * 0.35;
  return {
    x: Math.min(box.x + reach, Math.max(box.x - reach, towards.x)),
    y: box.y + (Math.sign(towards.y - box.y) * box.height) / 2,
  };
}

export function layOut(
  boxes: readonly (Size & { readonly id: string })[],
  edges: readonly { readonly from: string; readonly to: string; readonly label: Size }[],
): Layout {
  const graph = new dagre.graphlib.Graph();
  graph.setGraph({ rankdir: 'TB', nodesep: 24, ranksep: 52, marginx: 4, marginy: 4 });
  // dagre keys plain objects by id, and a resource may be named `constructor`.
  const key = (id: string): string => `box ${id}`;
  for (const { id, width, height } of boxes) graph.setNode(key(id), { width, height });
  for (const { from, to, label } of edges) graph.setEdge(key(from), key(to), { ...label, labelpos: 'c' });
  dagre.layout(graph);
  const { width, height } = graph.graph() as Size;
  return {
    width,
    height,
    boxes: boxes.map((box) => {
      const { x, y } = graph.node(key(box.id)) as Point;
      return { x: x - box.width / 2, y: y - box.height / 2 };
    }),
    edges: edges.map(({ from, to }) => {
      const { points, x, y } = graph.edge(key(from), key(to)) as Point & { readonly points: readonly Point[] };
      const route = points.slice(1, -1);
      const port = (id: string, towards: Point = { x, y }): Point =>
        portOf(graph.node(key(id)) as Point & Size, towards);
      return { points: [port(from, route[0]), ...route, port(to, route.at(-1))], label: { x, y } };
    }),
  };
}
