/**
 * Long operations: some resources have long timeouts, and a start, stop, promotion, demotion or migration uses most of that
 * time. Meanwhile a node or another service fails, or an operator makes a change.
 */
import { between, pick, share } from '../determinism/random-choices.ts';
import { type Fault, operatorFault, type Timed } from './fault.ts';
import { type ClusterSettings, containersOf, primitivesOf, type ResourceSettings } from './settings.ts';

const seedShare = 0.3;
const timeoutMs = 30_000;
const durationsMs = [8000, 15_000, 25_000] as const;

/** In some seeds, gives one or more resources long timeouts. */
export function withLongTimeouts(seed: number, settings: ClusterSettings): ClusterSettings {
  if (share(seed, 'longOperations') >= seedShare) return settings;
  const first = pick(settings.resources, seed, 'longResource');
  const resources = settings.resources.map((one) =>
    one === first || share(seed, 'longResources', one.id) < 0.2 ? { ...one, timeoutMs } : one,
  );
  return { ...settings, resources };
}

export function longOperation(seed: number, settings: ClusterSettings, index: number): readonly Timed[] {
  const candidates = settings.resources.filter((one) => one.timeoutMs !== undefined);
  if (candidates.length === 0) return [];
  const slow = pick(candidates, seed, 'longOn', index);
  const resource = pick(primitivesOf([slow]), seed, 'longPrimitive', index);
  const operation = pick(operationsOf(slow), seed, 'longOperation', index);
  const ms = pick(durationsMs, seed, 'longMs', index);
  const node = between(1, settings.nodes, seed, 'longNode', index);
  const restart = operatorFault({ type: 'parameter', resource: slow.id, value: 100 + index });
  const trigger = operation === 'migrate_to' ? operatorFault({ type: 'move', resource: slow.id, node }) : restart;
  const meanwhile = Array.from(
    { length: between(1, 3, seed, 'longFaults', index) },
    (_, each) =>
      [between(500, ms / 2, seed, 'longFaultAt', index, each), faultFor(settings, slow, seed, index, each)] as const,
  );
  return [
    [0, { kind: 'agent', fault: { kind: 'long', resource, operation, ms }, forMs: 4000 }],
    [1, trigger],
    ...meanwhile,
  ];
}

const operationsOf = ({ kind, migrates }: ResourceSettings): readonly string[] => [
  'start',
  'stop',
  ...(kind === 'promotable' ? ['promote', 'promote', 'demote'] : []),
  ...(migrates === true ? ['migrate_to', 'migrate_to'] : []),
];

const steps = [
  'power',
  'power',
  'crash',
  'leave',
  'dies',
  'dies',
  'move',
  'standby',
  'stop',
  'start',
  'refresh',
  'rename',
  'delete',
] as const;

function faultFor(settings: ClusterSettings, slow: ResourceSettings, seed: number, ...names: readonly number[]): Fault {
  const { nodes, resources } = settings;
  const node = between(1, nodes, seed, 'longFaultNode', ...names);
  const step = pick(steps, seed, 'longFault', ...names);
  const { id } = pick([slow, ...resources], seed, 'longFaultOn', ...names);
  switch (step) {
    case 'power':
    case 'crash':
    case 'leave':
      return { kind: step, node, forMs: pick([1000, 8000, 20_000], seed, 'longFaultFor', ...names) };
    case 'dies': {
      const services = [...primitivesOf(resources), ...resources.flatMap(containersOf)];
      return { kind: 'serviceDies', resource: pick(services, seed, 'longFaultService', ...names) };
    }
    case 'move':
      return operatorFault({ type: step, resource: id, node });
    case 'standby':
      return operatorFault({ type: step, node });
    case 'stop':
    case 'start':
      return operatorFault({ type: step, resource: id });
    case 'rename':
    case 'delete':
      return operatorFault({ type: step, resource: slow.id });
    case 'refresh':
      return operatorFault({ type: step, resource: pick(primitivesOf([slow]), seed, 'longFaultRefresh', ...names) });
  }
}
