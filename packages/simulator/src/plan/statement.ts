/**
 * A configuration statement as plain strings, so that it can contain any mistake. `withStatement` stores it without
 * validation, as a client of the HTTP API can.
 */
import type { AttributeSet, Configuration, Operation, Primitive, Resource } from '@systole/cib';

/** What a value is meant to be. The cluster can recognize a mistake in every kind but `text`. */
export type ValueKind = 'word' | 'number' | 'duration' | 'text';

export interface Setting {
  readonly name: string;
  readonly value: string;
  readonly kind: ValueKind;
}

export interface Line {
  /** `set` is for statements that consist of a single kind of set, such as `property`. */
  readonly section: 'params' | 'meta' | 'op' | 'set';
  readonly operation?: string;
  readonly settings: readonly Setting[];
}

export interface Statement {
  readonly keyword: 'primitive' | 'clone' | 'location' | 'node' | 'property' | 'rsc_defaults' | 'op_defaults';
  readonly id: string;
  /** The agent of a primitive or cloned primitive, or `RESOURCE NODE` for a location constraint. */
  readonly subject: string;
  readonly lines: readonly Line[];
}

/** The id of the primitive in a clone. */
export const memberOf = ({ id }: Statement): string => `${id}-member`;

/** The resources that a statement names. */
export function resourcesOf(statement: Statement): readonly string[] {
  const { keyword, id, subject } = statement;
  if (keyword === 'location') return subject.split(' ').slice(0, 1);
  return keyword === 'primitive' ? [id] : keyword === 'clone' ? [id, memberOf(statement)] : [];
}

const setOf = (id: string, settings: readonly Setting[]): AttributeSet => ({
  id,
  pairs: settings.map(({ name, value }, index) => ({ id: `${id}-${index}`, name, value })),
});

const setsOf = ({ id, lines }: Statement, section: Line['section']): readonly AttributeSet[] =>
  lines
    .filter((line) => line.section === section)
    .map(({ settings }, index) => setOf(`${id}-${section}-${index}`, settings));

function operationOf(id: string, { operation = '', settings }: Line): Operation {
  const valueOf = (name: string): string | undefined => settings.find((one) => one.name === name)?.value;
  const [interval = '0', timeout, onFail] = ['interval', 'timeout', 'on-fail'].map(valueOf);
  const others = settings.filter(({ name }) => !['interval', 'timeout', 'on-fail'].includes(name));
  return {
    id,
    name: operation,
    interval,
    ...(timeout === undefined ? {} : { timeout }),
    ...(onFail === undefined ? {} : { onFail }),
    parameters: others.length === 0 ? [] : [setOf(`${id}-params`, others)],
    meta: [],
  };
}

function agentOf({ subject }: Statement): NonNullable<Primitive['agent']> {
  const [agentClass = '', ...rest] = subject.split(':');
  const type = rest.pop() ?? '';
  return { class: agentClass, ...(rest[0] === undefined ? {} : { provider: rest[0] }), type };
}

function resourceOf(statement: Statement): Resource {
  const { id, keyword, lines } = statement;
  const list = lines
    .filter(({ section }) => section === 'op')
    .map((line, index) => operationOf(`${id}-op-${index}`, line));
  const meta = setsOf(statement, 'meta');
  const primitive: Primitive = {
    kind: 'primitive',
    id,
    agent: agentOf(statement),
    meta,
    parameters: setsOf(statement, 'params'),
    operations: { list },
    utilization: [],
  };
  if (keyword === 'primitive') return primitive;
  return { kind: 'clone', id, meta, parameters: [], member: { ...primitive, id: memberOf(statement), meta: [] } };
}

/** Replaces the element with the same id, or appends. */
const upsert = <T extends { readonly id?: string }>(list: readonly T[], element: T): readonly T[] =>
  list.some(({ id }) => id === element.id)
    ? list.map((one) => (one.id === element.id ? element : one))
    : [...list, element];

export function withStatement(configuration: Configuration, statement: Statement): Configuration {
  const { keyword, id, subject } = statement;
  const withSets = (sets: readonly AttributeSet[]): readonly AttributeSet[] =>
    setsOf(statement, 'set').reduce(upsert, sets);
  switch (keyword) {
    case 'primitive':
    case 'clone':
      return { ...configuration, resources: upsert(configuration.resources, resourceOf(statement)) };
    case 'location': {
      const [resource = '', node = ''] = subject.split(' ');
      const location = { kind: 'location', id, resource, node, score: 10, rules: [] } as const;
      return { ...configuration, constraints: upsert(configuration.constraints, location) };
    }
    case 'node': {
      const nodes = configuration.nodes.map((node) =>
        node.name === id ? { ...node, attributes: withSets(node.attributes) } : node,
      );
      return { ...configuration, nodes };
    }
    case 'property':
      return { ...configuration, options: withSets(configuration.options) };
    case 'rsc_defaults':
      return { ...configuration, resourceDefaults: withSets(configuration.resourceDefaults) };
    case 'op_defaults':
      return { ...configuration, operationDefaults: withSets(configuration.operationDefaults) };
  }
}
