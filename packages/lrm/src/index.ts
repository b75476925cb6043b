/** The local resource manager: runs operations of resource agents on one node, one at a time for each resource, and keeps their history. */
export * from './contract.ts';
export { Descriptions, readsDescription } from './descriptions.ts';
export { LocalResourceManager } from './lrm.ts';
export { isMonitor } from './request.ts';
export { outputLimitBytes } from './runner.ts';
