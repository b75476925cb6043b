/** The daemon's HTTP API: routes, request and response types, events, and a typed client. */
export * from './backups.ts';
export * from './client.ts';
export * from './console.ts';
export * from './console-notice.ts';
export type * from './dependencies.ts';
export type * from './explanation.ts';
export type * from './history.ts';
export * from './console-settings.ts';
export type * from './incident.ts';
export type * from './inputs.ts';
export type * from './load-balancers.ts';
export * from './replication-login.ts';
export * from './requests.ts';
export * from './errors.ts';
export { requestDepthMax, type RequestLimit, requestLimits } from './request-limits.ts';
export type { Permission, Route } from './route.ts';
export type { JsonRouteId, ParametersOf, RequestOf, ResponseOf, RouteId, Versioned } from './routes.ts';
export * from './shared-settings.ts';
export type { FailoverRequirements, ServiceClients, ServiceData, ServiceInstance, ServiceRow } from './service-rows.ts';
export * from './procedures.ts';
export * from './service-definition.ts';
export * from './jobs.ts';
export * from './service-reload.ts';
export * from './service-versions.ts';
export type { DatabaseSurveyRequest } from './database-survey.ts';
export type { PostgresqlSurveyRequest } from './postgresql-survey.ts';
export * from './service-survey.ts';
export * from './status.ts';
export type {
  DirectoryFacts,
  DiskFacts,
  EspTest,
  Ownership,
  StorageSurvey,
  StorageSurveyRequest,
} from './storage-survey.ts';
export * from './takeover.ts';
export type * from './status-finding.ts';
export type * from './resilience.ts';
export * from './resource-logs.ts';
export type * from './standby-checks.ts';
export type { Availability, AvailabilityRecord, Outage, Period, RecordedOutage } from './availability.ts';
