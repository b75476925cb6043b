/** Builds the primitives that the operator does not write, in the form in which they would have been written. */
import type { AgentName, AttributeSet, Operation, Primitive } from '@systole/cib';

export type Values = Readonly<Record<string, string | undefined>>;

export const setOf = (values: Values): readonly AttributeSet[] => [
  { pairs: Object.entries(values).flatMap(([name, value]) => (value === undefined ? [] : { name, value })) },
];

interface Parts {
  readonly parameters?: Values;
  readonly meta?: Values;
  readonly operations?: readonly Pick<Operation, 'name' | 'interval' | 'timeout'>[];
}

export const implicitPrimitive = (id: string, agent: AgentName, parts: Parts): Primitive => ({
  kind: 'primitive',
  id,
  agent,
  parameters: setOf(parts.parameters ?? {}),
  meta: setOf(parts.meta ?? {}),
  operations: { list: (parts.operations ?? []).map((operation) => ({ ...operation, parameters: [], meta: [] })) },
  utilization: [],
});

export const connectionAgent: AgentName = { class: 'ocf', provider: 'pacemaker', type: 'remote' };

/** The connection to the guest node `name`, which runs in the resource `launcher`. */
export const guestConnection = (name: string, launcher: string, parts: Parts): Primitive =>
  implicitPrimitive(name, connectionAgent, {
    ...parts,
    meta: { internal_rsc: 'true', container: launcher, ...parts.meta },
    operations: [{ name: 'monitor', interval: '30s', timeout: '30s' }, ...(parts.operations ?? [])],
  });
