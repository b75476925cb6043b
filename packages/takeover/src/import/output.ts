/** Builds the configuration text of an import. */
import { pairText, quote } from '@systole/language/text/quote';

/** Parameters whose value is undefined are omitted. */
export type Parameters = Readonly<Record<string, string | undefined>>;

/** Parameters by node name. */
export type NodeParameters = ReadonlyMap<string, Parameters>;

/** keepalived and ldirectord need neither fencing nor a cleanup after a failure, so imported resources do not either. */
const selfHealing = 'allow-duplicates=true failure-timeout=10s';

const continued = ' \\\n    ';

export const duration = (seconds: number): string =>
  Number.isInteger(seconds) ? `${seconds}s` : `${Math.max(1, Math.round(seconds * 1000))}ms`;

export const onNode = (node: string): string => `#uname eq ${quote(node)}`;

export const attributePairs = (parameters: Parameters): string =>
  Object.entries(parameters)
    .flatMap(([name, value]) => (value === undefined ? [] : [pairText(name, value)]))
    .join(' ');

/** One set for all nodes, preceded by a set with a rule for each node whose values differ. */
function parameterSets(byNode: NodeParameters): readonly string[] {
  const all = [...byNode.values()];
  // A value is a default only if every node has one, because a set with a rule cannot remove it.
  const defaults = Object.fromEntries(
    Object.entries(all[0] ?? {}).filter(([name]) => all.every((parameters) => parameters[name] !== undefined)),
  );
  const exceptions = [...byNode].flatMap(([node, parameters]) => {
    const own = attributePairs(
      Object.fromEntries(Object.entries(parameters).filter(([name, value]) => value !== defaults[name])),
    );
    return own === '' ? [] : [`params 2: rule ${onNode(node)} ${own}`];
  });
  const common = attributePairs(defaults);
  if (common === '') return exceptions;
  return [...exceptions, `params ${exceptions.length > 0 ? '1: ' : ''}${common}`];
}

export class Output {
  readonly #lines: string[] = [];
  readonly #ids: Set<string>;
  readonly #nodes: readonly string[];

  /** @param nodes The nodes whose files are imported. Empty if the files apply to any node. */
  constructor(nodes: readonly string[]) {
    this.#nodes = nodes;
    this.#ids = new Set(nodes);
  }

  /** Returns a valid, unused id that resembles `name`. */
  id(name: string): string {
    const base = name.replaceAll(/[^\w.-]+/g, '-').replace(/^(?![A-Za-z_])/, 'vrrp-');
    let id = base;
    for (let number = 2; this.#ids.has(id); number += 1) id = `${base}-${number}`;
    this.#ids.add(id);
    return id;
  }

  /** Starts a paragraph with a comment. */
  section(comment: string): void {
    this.#lines.push(...(this.#lines.length > 0 ? [''] : []), `# ${comment.replaceAll(/[\p{Cc}\\]/gu, '?')}`);
  }

  statement(...clauses: readonly string[]): void {
    this.#lines.push(clauses.join(continued));
  }

  #primitive(id: string, agent: string, parameters: NodeParameters, ...clauses: readonly string[]): void {
    this.statement(`primitive ${id} ocf:systole:${agent}`, ...parameterSets(parameters), ...clauses);
  }

  /** Adds a primitive that runs on one node. */
  single(id: string, agent: string, parameters: NodeParameters, stickiness: number): void {
    this.#primitive(
      id,
      agent,
      parameters,
      'op monitor interval=10s',
      `meta ${selfHealing} resource-stickiness=${stickiness}`,
    );
  }

  /** Adds a primitive that runs on each node in `parameters`. @returns the id of its clone. */
  cloned(id: string, agent: string, parameters: NodeParameters, kind?: 'promotable' | 'role-check'): string {
    const isPromotable = kind === 'promotable';
    const monitors = isPromotable
      ? ['op monitor interval=10s role=Promoted', 'op monitor interval=11s role=Unpromoted']
      : ['op monitor interval=10s'];
    this.#primitive(id, agent, parameters, ...monitors);
    const clone = this.id(`${id}-clone`);
    // `requires=nothing` keeps notify scripts stateless despite their roles, so that they need no fence device.
    const traits = kind === undefined ? '' : `${kind}=true ${isPromotable ? 'requires=nothing ' : ''}`;
    this.statement(`clone ${clone} ${id} meta ${traits}interleave=true ${selfHealing}`);
    this.restrict(clone, [...parameters.keys()]);
    return clone;
  }

  /** Keeps a resource off all other nodes, including those that join later. */
  restrict(resource: string, nodes: readonly string[]): void {
    if (this.#nodes.length === 0) return;
    const elsewhere = nodes.map((node) => `#uname ne ${quote(node)}`).join(' and ');
    this.statement(`location ${this.id(`${resource}-nodes`)} ${resource} rule -inf: ${elsewhere}`);
  }

  finish(): string {
    return `${this.#lines.join('\n')}\n`;
  }
}
