/** Resource agents and fence agents: their names, commands, exit codes and metadata. Contains no I/O. */
export * from './agent-name.ts';
export * from './command.ts';
export * from './compliance.ts';
export * from './environment.ts';
export * from './exit-code.ts';
export * from './health-check.ts';
export { checkExitCode } from '../checks/exit-codes.ts';
export * from './lsb-info.ts';
export * from './metadata.ts';
export * from './places.ts';
export * from './resident.ts';
export * from './result.ts';
export * from './templates.ts';
export * from './traits.ts';
export * from './validation.ts';
export * from '../checks/output-path.ts';
