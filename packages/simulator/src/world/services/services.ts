/**
 * The true state of every service on every machine, regardless of what the cluster believes.
 *
 * A service is identified as its agent would identify it: by agent, instance and address on a machine, like an IP
 * address, a mount or a PID file. The same name with another address is a second service that runs alongside the first.
 *
 * Nothing here prevents a service from running on two machines concurrently; law S1 detects that. A service counts as
 * running from the beginning of its start to the end of its stop.
 */
import { resourceIdOf } from '@systole/cib';
import type { ParameterName } from '../../plan/operator-command.ts';

export type ServiceState = 'starting' | 'started' | 'promoting' | 'promoted' | 'demoting' | 'stopping';

/** The description of a service that an agent receives. */
export interface Definition {
  /** The resource id, or for example `web:1` for a numbered clone instance. */
  readonly instance: string;
  /** `PROVIDER:TYPE`. */
  readonly agent: string;
  readonly parameters: Parameters;
}

export type Parameters = { readonly [name in ParameterName]?: string };

/** Undefined if the address is missing, so that the agent cannot identify the service. */
const identityOf = ({ instance, agent, parameters: { address } }: Definition): string | undefined =>
  address === undefined ? undefined : `${instance} ${agent} ${address}`;

export const isSameService = (a: Definition, b: Definition): boolean => identityOf(a) === identityOf(b);

export interface Service extends Definition {
  /** The parameters from the last start or reload. */
  parameters: Parameters;
  state: ServiceState;
  /** The service is running, but its monitor reports a failure. */
  isFailed: boolean;
}

/** A state change of a service. Laws check it immediately. */
export interface ServiceEvent {
  readonly machine: number;
  /** The primitive's id, without an instance number. */
  readonly resource: string;
  readonly instance: string;
  /** Unique among the services on the machine. */
  readonly identity: string;
  readonly before: ServiceState | 'stopped';
  readonly after: ServiceState | 'stopped';
  readonly why: string;
}

export class Services {
  /** Each machine's services, by identity. */
  readonly #machines = new Map<number, Map<string, Service>>();
  readonly #onChange: (event: ServiceEvent) => void;

  constructor(onChange: (event: ServiceEvent) => void) {
    this.#onChange = onChange;
  }

  /** Returns undefined if the service is stopped. */
  on(machine: number, definition: Definition): Service | undefined {
    const identity = identityOf(definition);
    return identity === undefined ? undefined : this.#machines.get(machine)?.get(identity);
  }

  set(machine: number, definition: Definition, after: ServiceState | 'stopped', why: string): void {
    const identity = identityOf(definition);
    if (identity === undefined) return;
    const here = this.#machines.get(machine) ?? new Map<string, Service>();
    this.#machines.set(machine, here);
    const service = here.get(identity);
    const before = service?.state ?? 'stopped';
    if (before === after) return;
    const { instance, agent, parameters } = definition;
    if (after === 'stopped') here.delete(identity);
    else if (service === undefined) here.set(identity, { instance, agent, parameters, state: after, isFailed: false });
    else service.state = after;
    this.#onChange({ machine, resource: resourceIdOf(instance), instance, identity, before, after, why });
  }

  /** Stops all services of a machine that has lost power. */
  powerOff(machine: number): void {
    for (const service of this.running(machine)) this.set(machine, service, 'stopped', 'power off');
  }

  /** A resource's services that are not stopped, in ascending order of machine. */
  where(resource: string): readonly { readonly machine: number; readonly service: Service }[] {
    return [...this.#machines]
      .toSorted(([a], [b]) => a - b)
      .flatMap(([machine, here]) => [...here.values()].map((service) => ({ machine, service })))
      .filter(({ service }) => resourceIdOf(service.instance) === resource);
  }

  /** The services that run on a machine, in a deterministic order. */
  running(machine: number): readonly Service[] {
    return [...(this.#machines.get(machine) ?? [])].toSorted(([a], [b]) => (a < b ? -1 : 1)).map(([, each]) => each);
  }
}

const otherName = '-renamed';
/** Converts between a resource's original id and its id after a rename. */
export const renamed = (id: string): string => `${id}${otherName}`;
export const firstNameOf = (id: string): string => (id.endsWith(otherName) ? id.slice(0, -otherName.length) : id);

/** Describes a service for messages. */
export function described({ instance, agent, parameters }: Definition): string {
  const given = Object.entries(parameters).map(([name, value]) => `${name} ${value}`);
  return `${instance} (${[agent, ...given].join(', ')})`;
}
