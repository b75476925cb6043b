/** The fencer: uses the configured fence devices to stop a node from acting, and confirms the result. */
export { checkFenceAgent, type FenceTrial } from './devices/compliance.ts';
export * from './contract/contract.ts';
export { targetOf } from './devices/orphaned-agents.ts';
export * from './disk.ts';
export { Fencer } from './fencer.ts';
export { announcedFencing } from './contract/check-message.ts';
export type * from './contract/fencing-event.ts';
export type * from './contract/message.ts';
export { historyLengthMax } from './contract/fencing-history.ts';
export { watchdogDevice } from './fencing/choose-device.ts';
export { levelsFor } from './fencing/topology.ts';
export { whyWatchdogFails } from './contract/fencer-context.ts';
