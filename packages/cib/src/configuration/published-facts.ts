/** Writes and reads the facts that `node-facts.ts` declares. */
import type { Cib } from '../model/cib.ts';
import type { NodeState } from '../model/status.ts';
import { type NodeFact, nodeFacts } from './node-facts.ts';
import type { InstanceReachability } from './reachability.ts';

type Attributes = ReadonlyMap<string, string>;

/** Transient attributes of a node by name. */
export function transientAttributes(state: NodeState | undefined): ReadonlyMap<string, string> {
  const values = new Map<string, string>();
  for (const { pairs } of state?.transientAttributes ?? []) {
    for (const { name, value } of pairs) {
      if (name !== undefined && value !== undefined && !values.has(name)) values.set(name, value);
    }
  }
  return values;
}

export const attributesOn = ({ status }: Cib, node: string): Attributes =>
  transientAttributes(status.nodes.find(({ id, name = id }) => name === node));

const covers = ({ name }: NodeFact<unknown>, attribute: string): boolean =>
  name.endsWith('-') ? attribute.startsWith(name) : attribute === name;

export const factNamed = (attribute: string): NodeFact<unknown> | undefined =>
  Object.values<NodeFact<unknown>>(nodeFacts).find((fact) => covers(fact, attribute));

/** The resource or service that an attribute of this fact is about. Undefined for any other attribute. */
export const subjectOfFact = (fact: NodeFact<unknown>, attribute: string): string | undefined =>
  covers(fact, attribute) ? attribute.slice(fact.name.length) : undefined;

export function readFact<Value>(
  attributes: Attributes,
  { name, schema }: NodeFact<Value>,
  subject = '',
): Value | undefined {
  const value = attributes.get(name + subject);
  return value === undefined ? undefined : schema.decode(value);
}

/** A node's values of a fact, by their subject. */
export const readFacts = <Value>(
  attributes: Attributes,
  fact: NodeFact<Value>,
): readonly (readonly [string, Value])[] =>
  [...attributes].flatMap(([name, encoded]) => {
    const subject = subjectOfFact(fact, name);
    const value = subject === undefined ? undefined : fact.schema.decode(encoded);
    return subject === undefined || value === undefined ? [] : [[subject, value] as const];
  });

/** The nodes that publish a fact, with its value. */
export const factByNode = <Value>({ status }: Cib, fact: NodeFact<Value>): ReadonlyMap<string, Value> =>
  new Map(
    status.nodes.flatMap((state) => {
      const value = readFact(transientAttributes(state), fact);
      return value === undefined ? [] : [[state.name ?? state.id, value] as const];
    }),
  );

/** All that a node has to say about one fact. */
export interface Statement {
  readonly fact: NodeFact<unknown>;
  readonly values: Attributes;
}

export const statedFor = <Value>(
  fact: NodeFact<Value>,
  values: Iterable<readonly [string, NoInfer<Value> | undefined]>,
): Statement => ({
  fact,
  values: new Map(
    [...values].flatMap(([subject, value]) => {
      const encoded = value === undefined ? undefined : fact.schema.encode(value);
      return encoded === undefined ? [] : [[fact.name + subject, encoded] as const];
    }),
  ),
});

export const stated = <Value>(fact: NodeFact<Value>, value: NoInfer<Value> | undefined): Statement =>
  statedFor(fact, [['', value]]);

export interface FactRequest {
  readonly type: 'setAttributes';
  readonly node: string;
  readonly values: Readonly<Record<string, string | null>>;
  readonly isPrivate?: true;
}

/** The request that sets encoded facts, whatever is published now. */
export const factRequest = (node: string, values: FactRequest['values']): FactRequest => ({
  type: 'setAttributes',
  node,
  values,
  ...(Object.keys(values).every((name) => factNamed(name)?.replans !== true) && { isPrivate: true }),
});

/** The request after which the statements are the node's only values of their facts. Undefined if they already are. */
export function factUpdate(cib: Cib, node: string, ...statements: readonly Statement[]): FactRequest | undefined {
  const known = attributesOn(cib, node);
  const changes = statements.flatMap(({ fact, values }) =>
    [...new Set([...known.keys().filter((name) => covers(fact, name)), ...values.keys()])]
      .filter((name) => known.get(name) !== values.get(name))
      .map((name) => [name, values.get(name) ?? null] as const),
  );
  return changes.length === 0 ? undefined : factRequest(node, Object.fromEntries(changes));
}

/** The verdicts of all members. Except for `failed-before`, there is none for an instance that is stopped or fails its health check. */
export const reachabilityIn = ({ status }: Cib): readonly InstanceReachability[] =>
  status.nodes
    .filter(({ inCluster }) => inCluster === 'true')
    .flatMap((state) =>
      readFacts(transientAttributes(state), nodeFacts.reachability).map(([service, verdict]) => ({
        ...verdict,
        service,
        node: state.name ?? state.id,
      })),
    );
