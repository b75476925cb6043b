/** Chooses the recipe for a new service, and fills it in from the options and from what the nodes have installed. */
import { fill, readParameters } from '../../recipes/recipe.ts';
import { application, compose } from '../../recipes/application.ts';
import { hotStandby } from '../../recipes/hot-standby.ts';
import { standbyChecks } from '../../recipes/recipes.ts';
import type { SurveyedNode } from './preflight.ts';
import type { NewService } from './request.ts';

/** systemd's default of 90 s, and the margin. */
const defaultTimeoutMs = 100_000;
/** The cluster's timeout must expire after the unit's own. */
const marginMs = 10_000;
/** A database asks for a far longer timeout so that it is never killed. That is no estimate of how long it takes. */
const unitTimeoutMaxMs = 900_000;

const seconds = (ms: number): number => Math.ceil(ms / 1000);

export function definitionOf(service: NewService, nodes: readonly SurveyedNode[]): string {
  const { target, options, ip, prefix, environment, startTimeoutMs, stopTimeoutMs } = service;
  const installations = nodes.map(({ installation }) => installation);
  const fromUnit = (key: 'startTimeoutMs' | 'stopTimeoutMs'): number =>
    Math.max(defaultTimeoutMs, ...installations.map((one) => Math.min(one[key] ?? 0, unitTimeoutMaxMs) + marginMs));
  const unit = target.unit?.replace(/\.service$/, '');
  const known = standbyChecks.get(unit);
  const isCommand = target.command !== undefined;
  // A command gets at most three quarters of its stop timeout, and Compose two thirds.
  const stopMs = stopTimeoutMs && (unit === undefined ? stopTimeoutMs * 1.5 : stopTimeoutMs + marginMs);
  const values = {
    id: target.name,
    unit,
    command: target.command,
    user: target.user,
    directory: target.directory,
    ...(target.compose !== undefined && { [options.stateless === true ? 'compose' : 'directory']: target.compose }),
    environment,
    environment_file: target.environmentFile,
    forking: options.forking,
    kill_after: isCommand ? stopTimeoutMs && seconds(stopTimeoutMs) : undefined,
    engine: target.engine,
    url: options.check?.trim(),
    files: options['standby-files']?.trim() ?? known?.files ?? sharedConfiguration(nodes).join(' '),
    check: options['standby-check']?.trim() ?? known?.check,
    start_timeout: `${seconds(startTimeoutMs ?? fromUnit('startTimeoutMs'))}s`,
    stop_timeout: `${seconds(stopMs === undefined ? fromUnit('stopTimeoutMs') : Math.max(stopMs, defaultTimeoutMs))}s`,
    ip,
    cidr_netmask: prefix,
    nic: options.nic,
  };
  const single = target.compose === undefined ? application : compose;
  const recipe = options.stateless === true ? hotStandby : single;
  const words = Object.entries(values).flatMap(([name, value]) => (value === undefined ? [] : `${name}=${value}`));
  return fill(recipe, readParameters(recipe, words));
}

const configurationPaths = (nodes: readonly SurveyedNode[]): readonly string[] => [
  ...new Set(nodes.flatMap(({ installation }) => Object.keys(installation.configuration))),
];

const isShared = (nodes: readonly SurveyedNode[], path: string): boolean =>
  new Set(nodes.map(({ installation }) => installation.configuration[path])).size === 1;

const sharedConfiguration = (nodes: readonly SurveyedNode[]): readonly string[] =>
  configurationPaths(nodes).filter((path) => isShared(nodes, path));

/** A file that differs from the start may be meant to, so it is not compared later. */
export const differingConfiguration = (nodes: readonly SurveyedNode[]): readonly string[] =>
  configurationPaths(nodes).filter((path) => !isShared(nodes, path));
