/**
 * The local resource manager: runs resource agent operations on one node, one at a time per resource, and keeps their
 * history.
 */
export * from './contract.ts';
export { Descriptions, readsDescription } from './descriptions.ts';
export { LocalResourceManager } from './lrm.ts';
export { isMonitor } from './request.ts';
export { outputLimitBytes } from './runner.ts';
export { failureOutputOf } from './failure-output.ts';
