/** What follows from the configuration of fence devices, for the packages that check it without running a fencer. */
export { fixedTarget } from './devices/agent-input.ts';
export { agentDelayMs, firstAttempts, totalDelays } from './devices/delays.ts';
export { usesCycle } from './devices/device-effect.ts';
export type { DeviceDefinition } from './devices/device.ts';
export { withImpliedHost } from './devices/implied-host.ts';
export { familyOf } from './devices/known-agents.ts';
export { isSingleMachine, sharedOutlets } from './devices/outlets.ts';
export { levelsFor } from './devices/topology.ts';
