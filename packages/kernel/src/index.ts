/**
 * Types and utilities shared by all packages: branded types, results, invariants, pure state machines, host ports and
 * comparators. Depends on no other Systole package.
 */
export * from './agent-result.ts';
export * from './brand.ts';
export * from './canonical-ip.ts';
export * from './counted.ts';
export * from './defined.ts';
export * from './diagnostic.ts';
export * from './duration.ts';
export * from './errors.ts';
export * from './format-bytes.ts';
export * from './is-json.ts';
export * from './queue-usage.ts';
export type * from './quorum-memory.ts';
export type * from './quorum-policy.ts';
export * from './invariant.ts';
export * from './launch-problem.ts';
export * from './limits.ts';
export * from './lists.ts';
export * from './machine.ts';
export * from './nearest.ts';
export * from './node-ids.ts';
export * from './node-name.ts';
export * from './ordering.ts';
export * from './ports.ts';
export * from './printable.ts';
export * from './process-stat.ts';
export * from './random.ts';
export * from './report-codes.ts';
export * from './resource-units.ts';
export * from './result.ts';
export * from './shell-quote.ts';
export * from './step-context.ts';
export * from './time-zone.ts';
export * from './timer-table.ts';
export { byDevices } from './fence-devices.ts';
export { declaredDown, isOnlyByWatchdog, returnedEarly, watchdogDevice } from './watchdog-fencing.ts';
export { confirmedManually } from './manual-confirmation.ts';
