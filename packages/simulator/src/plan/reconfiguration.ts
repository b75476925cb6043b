/**
 * Operators repeatedly change a resource while it runs, fails and moves: its parameters, agent, kind and name. They
 * also mistype a value, delete and re-create the resource, replace the whole configuration, unmanage it temporarily,
 * and refresh it.
 */
import { type ClusterSettings, primitivesOf } from './settings.ts';
import { cloneKinds, simulatedAgents } from './operator-command.ts';
import { type Fault, operatorFault, type Timed } from './fault.ts';
import { between, pick, share } from '../determinism/random-choices.ts';

/** Delays that fall within a start or stop, within a transition, and after it. */
const gapsMs = [0, 30, 200, 500, 1500, 4000] as const;

const steps = [
  ...(['address', 'address', 'address', 'value', 'level', 'agentType', 'agentType', 'rename', 'rename'] as const),
  ...(['delete', 'create', 'create', 'import', 'unmanage', 'manage', 'refresh', 'refresh', 'cleanUp'] as const),
  ...(['move', 'stop', 'start', 'maintenance', 'crash', 'power', 'partition', 'fails', 'dies'] as const),
];
/** Kind changes are more frequent, because it takes two to return a clone to its original kind. */
const stepsOfClones = [...steps, ...Array.from({ length: 12 }, () => 'cloneKind' as const)];

/** The changes to one resource, each with its delay after the first. */
export function reconfiguration(seed: number, settings: ClusterSettings, index: number): readonly Timed[] {
  const { nodes, resources } = settings;
  const { id: whole, ...rest } = pick(resources, seed, 'changed', index);
  const resource = pick(primitivesOf([{ id: whole, ...rest }]), seed, 'changedPart', index);
  const count = between(2, 6, seed, 'changes', index);
  const isClone = rest.kind === 'clone' || rest.kind === 'promotable';
  let at = 0;
  const changes = Array.from({ length: count }, (_, each): Timed => {
    const names = [index, each] as const;
    const node = between(1, nodes, seed, 'changeNode', ...names);
    const forMs = pick([300, 2000, 8000], seed, 'changeFor', ...names);
    /** A value that is unique within the run. */
    const fresh = 10 * index + each + 1;
    const address = share(seed, 'changeAddress', ...names) < 0.5 ? { address: fresh } : {};
    // Either one member of a group or the whole group can be deleted.
    const part = share(seed, 'changeWhole', ...names) < 0.3 && rest.kind === 'group' ? resource : whole;
    const fault = (): Fault => {
      const step = pick(isClone ? stepsOfClones : steps, seed, 'change', ...names);
      switch (step) {
        case 'address':
        case 'value':
        case 'level':
          return operatorFault({ type: 'parameter', resource, name: step, value: fresh });
        case 'agentType':
          return operatorFault({ type: step, resource, agent: pick(simulatedAgents, seed, 'changeAgent', ...names) });
        case 'cloneKind':
          if (rest.replicas !== undefined)
            return operatorFault({
              type: 'replicas',
              resource: whole,
              count: between(1, rest.replicas, seed, 'changeReplicas', ...names),
            });
          return operatorFault({ type: step, resource: whole, kind: pick(cloneKinds, seed, 'changeKind', ...names) });
        case 'rename':
          return operatorFault({ type: step, resource });
        case 'delete':
          return operatorFault({ type: step, resource: part });
        case 'create':
          return operatorFault({ type: step, resource: whole, ...address });
        case 'import':
          return operatorFault({ type: step, resource: part, ...address });
        case 'unmanage':
        case 'manage':
          return operatorFault({ type: 'managed', resource, isOn: step === 'manage' });
        case 'refresh':
        case 'cleanUp':
          return operatorFault({ type: step, resource });
        case 'move':
          return operatorFault({ type: step, resource: whole, node });
        case 'stop':
        case 'start':
          return operatorFault({ type: step, resource: whole });
        case 'maintenance':
          return operatorFault({ type: step, isOn: share(seed, 'changeMaintained', ...names) < 0.5 });
        case 'crash':
        case 'power':
          return { kind: step, node, forMs };
        case 'partition':
          return nodes > 1 ? { kind: step, side: [node], forMs } : { kind: 'crash', node, forMs };
        case 'fails': {
          const operation = pick(['start', 'stop', 'monitor', 'reload-agent'], seed, 'changeFails', ...names);
          return { kind: 'agent', fault: { kind: 'fails', resource, operation }, forMs };
        }
        case 'dies':
          return { kind: 'serviceDies', resource };
      }
    };
    const entry = [at, fault()] as const;
    at += pick(gapsMs, seed, 'changeGap', ...names) + between(0, 100, seed, 'changeGapMore', ...names);
    return entry;
  });
  return share(seed, 'mistyped', index) < 0.2 ? [...changes, ...mistyped(seed, resource, index, at)] : changes;
}

/** Sets a value with which the resource cannot start anywhere, and corrects it later. */
function mistyped(seed: number, resource: string, index: number, at: number): readonly Timed[] {
  const given = (value: number): Fault => operatorFault({ type: 'parameter', resource, name: 'value', value });
  return [
    [at, given(-1)],
    [at + pick(gapsMs, seed, 'mistypedFor', index) + 100, given(10 * index + 10)],
  ];
}
