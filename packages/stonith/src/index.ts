/** The fencer: uses the configured fence devices to stop a node from acting, and confirms the result. */
export * from './contract/contract.ts';
export { targetOf } from './devices/orphaned-agents.ts';
export * from './disk.ts';
export { Fencer } from './fencer.ts';
export { announcedFencing } from './contract/check-message.ts';
export * from './contract/fencing-event.ts';
export type * from './contract/message.ts';
export type * from './contract/records.ts';
export { historyLengthMax } from './contract/fencing-history.ts';
export { watchdogDevice } from './contract/message.ts';
export { levelsFor } from './devices/topology.ts';
export { whyWatchdogFails } from './contract/fencer-context.ts';
