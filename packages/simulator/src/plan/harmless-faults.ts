/** The faults that a cluster without fencing must survive without a second copy of a service. */
import type { Fault, FaultKind } from './fault.ts';
import type { OperatorCommand } from './operator-command.ts';

/** After these faults, every powered machine still has a working daemon and working agents. */
const harmlessFaults: ReadonlySet<FaultKind> = new Set([
  ...(['partition', 'cut', 'linkDown', 'clog', 'swizzle', 'weather', 'multicastLost', 'mtu', 'replay'] as const),
  ...(['arbiterDown', 'arbiterCut', 'witness', 'clockStep', 'clockSkew', 'serviceDies', 'obstacle'] as const),
  ...(['power', 'powerAll', 'leave', 'upgrade', 'dnsDown', 'attribute', 'slowSubmissions'] as const),
  ...(['diskFull', 'diskSlow', 'diskHung', 'diskReadOnly', 'rot', 'port', 'interfaceDown'] as const),
]);

const harmlessCommands: ReadonlySet<OperatorCommand['type']> = new Set([
  'standby',
  'online',
  'move',
  'clear',
  'stop',
  'start',
  'parameter',
  'cleanUp',
  'stopCluster',
  'addMember',
  'removeMember',
  'replaceMember',
  'startRemoved',
  'timing',
  'refresh',
  'rotateKey',
  'addLink',
  'removeLink',
  'begin',
  'clash',
]);

export const leavesNodesAbleToStop = (fault: Fault): boolean =>
  fault.kind === 'operator' ? harmlessCommands.has(fault.command.type) : harmlessFaults.has(fault.kind);
