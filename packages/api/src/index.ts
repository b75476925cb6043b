/** The daemon's HTTP API: routes, request and response types, events, and a typed client. */
export * from './client.ts';
export * from './console.ts';
export * from './console-notice.ts';
export { draftLinesMax } from './console-requests.ts';
export { selectMetrics } from './deprecated-metrics.ts';
export type * from './dependencies.ts';
export type * from './explanation.ts';
export type * from './history.ts';
export * from './console-settings.ts';
export type * from './inputs.ts';
export type * from './load-balancers.ts';
export * from './requests.ts';
export { type ErrorBody, statusOfCode } from './routes.ts';
export * from './shared-settings.ts';
export * from './status.ts';
export * from './takeover.ts';
export type * from './status-finding.ts';
export type * from './resilience.ts';
