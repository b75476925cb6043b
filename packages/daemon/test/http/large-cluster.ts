/** A cluster of the maximum size with all services running, for measuring the cost of the status. */
import { type Cib, emptyCib, type NodeState, type OperationRecord } from '@systole/cib';
import type { ClusterNode } from '../../../node/src/index.ts';

const lists = { meta: [], parameters: [], operations: { list: [] }, utilization: [] };
const agent = { class: 'ocf', provider: 'systole', type: 'dummy' };
/** The exit code of a probe that found nothing. */
const notRunning = 7;

const last = (id: string, operation: string, exitCode: number, callId: number): OperationRecord => ({
  id: `${id}_last_0`,
  key: `${id}_${operation}_0`,
  operation,
  intervalMs: 0,
  callId,
  exitCode,
  status: 0,
  transitionKey: `1:1:${exitCode}:1`,
  transitionMagic: `0:${exitCode};1:1:${exitCode}:1`,
  lastChange: 1_800_000_000,
  execMs: 20,
});

export function largeCib(resources: number, nodes: number): Cib {
  const ids = Array.from({ length: resources }, (_, number) => `service-${number}`);
  const names = Array.from({ length: nodes }, (_, number) => `n${number + 1}`);
  const state = (name: string, place: number): NodeState => ({
    id: name,
    name,
    inCluster: 'true',
    controller: 'online',
    join: 'member',
    expected: 'member',
    transientAttributes: [],
    history: ids.map((id, number) => ({
      id,
      agent,
      operations: [
        number % nodes === place ? last(id, 'start', 0, number + 1) : last(id, 'monitor', notRunning, number + 1),
      ],
    })),
  });
  return {
    ...emptyCib,
    configuration: {
      ...emptyCib.configuration,
      nodes: names.map((name) => ({ id: name, name, attributes: [], utilization: [] })),
      resources: ids.map((id) => ({ kind: 'primitive' as const, id, agent, ...lists })),
    },
    status: { ...emptyCib.status, nodes: names.map(state) },
  };
}

/** Wraps a node so that it reports the given CIB instead of its own. */
export const withCib = (node: ClusterNode, cib: () => Cib): ClusterNode =>
  new Proxy(node, {
    get: (target, name): unknown => {
      if (name === 'cib') return cib();
      const value: unknown = Reflect.get(target, name, target);
      return typeof value === 'function' ? (value.bind(target) as unknown) : value;
    },
  });
