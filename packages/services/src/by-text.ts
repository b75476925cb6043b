/** Reports each text once, with the nodes that have it. */
export function byText<Node extends { readonly node: string }>(
  nodes: readonly Node[],
  textsOf: (node: Node) => readonly string[],
): readonly string[] {
  const all = nodes.flatMap((one) => [...new Set(textsOf(one))].map((text) => ({ text, node: one.node })));
  return [...Map.groupBy(all, ({ text }) => text)].map(
    ([text, rows]) => `on ${rows.map(({ node }) => node).join(', ')}: ${text}`,
  );
}
