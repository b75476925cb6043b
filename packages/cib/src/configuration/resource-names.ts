/** How messages name resources: by their service, if a `service` command has chosen their IDs. It imports no code. */
import type { ConstraintPurpose } from './constraint-purpose.ts';

/** What a resource that a `service` command has created is to its service. */
export interface ServicePart {
  readonly service: string;
  readonly kind: 'program' | 'address' | 'data';
  /** `nginx`, `address`, `data`. Absent for a program that the service's own name describes. */
  readonly name?: string;
}

export interface NamedRow {
  readonly id: string;
  /** Its top-level group or clone. */
  readonly within?: string;
  /** Its group, if that is cloned. */
  readonly group?: string;
  readonly partOf?: ServicePart;
}

/** Why a constraint on a service exists, if a command has created it. */
export type ConstraintMeaning = ConstraintPurpose | 'ban';

/** The verbs that `systole service` and `systole resource` have in common. */
export type ServiceVerb = 'start' | 'stop' | 'restart' | 'move' | 'clear' | 'cleanup' | 'refresh' | 'logs';

/** `wiki`, `site's php8.2-fpm`, `wiki's data`. */
const nameOf = ({ service, name }: ServicePart): string => (name === undefined ? service : `${service}'s ${name}`);

const partOperations: Readonly<Record<string, string>> = { monitor: 'check' };
const dataOperations: Readonly<Record<string, string>> = {
  ...partOperations,
  promote: 'mounting',
  demote: 'unmounting',
};

const withoutInstance = (id: string): string => id.replace(/:\d+$/, '');

/** Any other resource keeps its ID. For a command, use `command` instead of a name. */
export class ResourceNames {
  readonly #parts = new Map<string, ServicePart>();
  /** The groups and clones that hold the parts. */
  readonly #containers = new Map<string, ServicePart>();
  /** The IDs of each service's programs. */
  readonly #programs = new Map<string, Set<string>>();

  readonly #constraints: ReadonlyMap<string, ConstraintMeaning>;

  constructor(rows: readonly NamedRow[], constraints: ReadonlyMap<string, ConstraintMeaning> = new Map()) {
    this.#constraints = constraints;
    for (const { id, within, group, partOf } of rows) {
      if (partOf === undefined) continue;
      const { service, kind } = partOf;
      this.#parts.set(withoutInstance(id), partOf);
      if (kind === 'data' && within !== undefined) this.#parts.set(within, partOf);
      for (const container of [service, within ?? service, group ?? service]) {
        const isAddresses = kind === 'address' && container !== service;
        this.#containers.set(
          container,
          isAddresses ? { service, kind, name: 'addresses' } : { service, kind: 'program' },
        );
      }
      if (kind === 'program')
        this.#programs.set(service, (this.#programs.get(service) ?? new Set<string>()).add(withoutInstance(id)));
    }
  }

  partOf(id: string): ServicePart | undefined {
    return this.#parts.get(withoutInstance(id));
  }

  /** Also for a group or clone that holds parts. */
  #ownerOf(id: string): ServicePart | undefined {
    return this.partOf(id) ?? this.#containers.get(withoutInstance(id));
  }

  /** Whether a `service` command has created the resource. */
  isOfService(id: string): boolean {
    return this.#ownerOf(id) !== undefined;
  }

  of(id: string): string {
    const part = this.#ownerOf(id);
    return part === undefined ? id : nameOf(part);
  }

  serviceOf(id: string): string {
    return this.#ownerOf(id)?.service ?? id;
  }

  /** Undefined for a constraint that the operator has written, which keeps its ID. A status report has no constraints. */
  meaningOf(constraint: string): ConstraintMeaning | undefined {
    return this.#constraints.get(constraint);
  }

  /** The words of the command that applies a verb to a resource, or to its whole service. */
  command(verb: ServiceVerb, id: string): readonly [level: 'service' | 'resource', verb: ServiceVerb, name: string] {
    return [this.isOfService(id) ? 'service' : 'resource', verb, this.serviceOf(id)];
  }

  /** What a resource's health check tests. A service's check is attached to its last program, but any of them can make it fail. */
  checkedBy(id: string): string {
    return this.partOf(id)?.kind === 'program' ? this.serviceOf(id) : this.of(id);
  }

  /** What an agent's operation means to a service. For any other resource, it is `fallback`. */
  operation(id: string, operation: string, fallback: string = operation): string {
    const part = this.partOf(id);
    return (part && (part.kind === 'data' ? dataOperations : partOperations)[operation]) ?? fallback;
  }

  /** The name of a node attribute may end in an ID: `master-wiki-volume` is `master of wiki's data`. */
  attribute(name: string): string {
    for (let at = name.indexOf('-'); at !== -1; at = name.indexOf('-', at + 1)) {
      const id = name.slice(at + 1);
      if (this.partOf(id) !== undefined) return `${name.slice(0, at)} of ${this.of(id)}`;
    }
    return name;
  }

  /** For a sentence that has already named the service: `it`, `php8.2-fpm`, `its data`. `sole` stands for its only program. */
  withinService(id: string, sole: string = 'it'): string {
    const part = this.partOf(id);
    if (part === undefined) return id;
    if (part.name === undefined) return sole;
    return part.kind === 'program' ? part.name : `its ${part.name}`;
  }

  /** A service's name replaces its parts if all its programs are among them. */
  all(ids: readonly string[]): readonly string[] {
    const given = new Set(ids.map(withoutInstance));
    const names = ids.map((id) => {
      const service = this.partOf(id)?.service;
      return service !== undefined && this.#programs.get(service)?.isSubsetOf(given) === true ? service : this.of(id);
    });
    return [...new Set(names)];
  }
}

/** Names every resource by its ID, for programs and for Pacemaker's tools. */
export const plainIds = new ResourceNames([]);
