/** The scheduled jobs of a configuration, and their records in the status. */
import { defined } from '@systole/kernel';
import { traitsOf } from '@systole/ra/traits';
import type { Cib } from '../model/cib.ts';
import type { Configuration } from '../model/configuration.ts';
import type { AgentName } from '../model/resources.ts';
import type { JobRecord, JobRun, Status } from '../model/status.ts';
import { unconditionalValues } from '../options/read.ts';
import { parseBoolean } from '../model/boolean.ts';
import { allPrimitives } from './primitives.ts';
import { type ServiceParts, servicesOfConfiguration } from './services.ts';

export interface Job {
  /** That of its service, unless the service has other programs. */
  readonly name: string;
  readonly service: string;
  /** The primitive. */
  readonly resource: string;
  /** Absent for a timer unit, whose runs systemd starts. */
  readonly schedule?: string;
  /** The timer, or the service that each run starts. */
  readonly unit?: string;
  readonly repeatsInterrupted: boolean;
  readonly parameters: ReadonlyMap<string, string>;
}

export const isJobAgent = (agent: AgentName): boolean => traitsOf(agent).feature === 'job';

const isTimer = (agent: AgentName): boolean => agent.class === 'systemd' && agent.type.endsWith('.timer');

function findJobs(configuration: Configuration): readonly Job[] {
  const primitives = allPrimitives(configuration.resources).filter(
    ({ agent }) => agent !== undefined && (isJobAgent(agent) || isTimer(agent)),
  );
  const services = primitives.length === 0 ? [] : servicesOfConfiguration(configuration);
  return primitives.flatMap(({ id: resource, agent, parameters: sets }): readonly Job[] => {
    const service = services.find(({ servers }) => servers.includes(resource));
    const timer = agent !== undefined && isTimer(agent) ? agent.type : undefined;
    // A cloned timer runs on every node, so it has no single history.
    if (service === undefined || (service.isCloned && timer !== undefined)) return [];
    const parameters = unconditionalValues(sets);
    const name = service.servers.length === 1 ? service.name : `${service.name} (${timer ?? resource})`;
    const own = timer === undefined ? { schedule: parameters.get('schedule') ?? '' } : {};
    const repeatsInterrupted = parseBoolean(parameters.get('repeat_interrupted') ?? '') === true;
    const unit = defined({ unit: timer ?? parameters.get('unit') });
    return [{ name, service: service.name, resource, ...own, ...unit, repeatsInterrupted, parameters }];
  });
}

const known = new WeakMap<Configuration, readonly Job[]>();

export const jobsOf = (configuration: Configuration): readonly Job[] =>
  known.getOrInsertComputed(configuration, findJobs);

export const jobRecordOf = ({ jobs = {} }: Pick<Status, 'jobs'>, resource: string): JobRecord | undefined =>
  Object.hasOwn(jobs, resource) ? jobs[resource] : undefined;

/** A run that is in progress. */
export interface CurrentRun extends Pick<JobRun, 'id' | 'node'> {
  readonly job: Job;
}

/** Leaves out the runs on nodes that are not members, which nothing can protect or wait for. */
export const currentRuns = ({ configuration, status }: Cib): readonly CurrentRun[] =>
  jobsOf(configuration).flatMap((job) => {
    const [run] = jobRecordOf(status, job.resource)?.runs ?? [];
    if (run === undefined || run.result !== undefined) return [];
    const isMember = status.nodes.some(({ id, name = id, inCluster }) => name === run.node && inCluster === 'true');
    return isMember ? { job, id: run.id, node: run.node } : [];
  });

export const describeCurrentRun = ({ job, node }: CurrentRun): string => `the run of the job ${job.name} on ${node}`;

/** The services that one needs or runs with, directly or not. */
export function prerequisitesOf(configuration: Configuration, name: string, only?: 'with'): readonly ServiceParts[] {
  const services = new Map(servicesOfConfiguration(configuration).map((one) => [one.name, one]));
  const names = new Set([name]);
  for (const one of names)
    for (const { service, isWith } of services.get(one)?.needs ?? [])
      if (only === undefined || isWith) names.add(service);
  return [...names].slice(1).flatMap((one) => services.get(one) ?? []);
}
