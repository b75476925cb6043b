/** How messages name resources: by their service, if a `service` command has chosen their IDs. It imports no code. */
import type { ResourceRow, ServicePart } from './status.ts';

type Rows = readonly Pick<ResourceRow, 'id' | 'within' | 'partOf'>[];

/** `wiki`, `site's php8.2-fpm`, `wiki's data`. */
const nameOf = ({ service, name }: ServicePart): string => (name === undefined ? service : `${service}'s ${name}`);

const partOperations: Readonly<Record<string, string>> = { monitor: 'check' };
const dataOperations: Readonly<Record<string, string>> = {
  ...partOperations,
  promote: 'mounting',
  demote: 'unmounting',
};

const withoutInstance = (id: string): string => id.replace(/:\d+$/, '');

/** Any other resource keeps its ID. Commands need IDs, so never put these names into one. */
export class ResourceNames {
  readonly #parts = new Map<string, ServicePart>();
  /** The IDs of each service's programs. */
  readonly #programs = new Map<string, Set<string>>();

  constructor(rows: Rows) {
    for (const { id, within, partOf } of rows) {
      if (partOf === undefined) continue;
      const { service, kind } = partOf;
      this.#parts.set(withoutInstance(id), partOf);
      if (kind === 'data' && within !== undefined) this.#parts.set(within, partOf);
      if (kind === 'program')
        this.#programs.set(service, (this.#programs.get(service) ?? new Set<string>()).add(withoutInstance(id)));
    }
  }

  partOf(id: string): ServicePart | undefined {
    return this.#parts.get(withoutInstance(id));
  }

  of(id: string): string {
    const part = this.partOf(id);
    return part === undefined ? id : nameOf(part);
  }

  serviceOf(id: string): string {
    return this.partOf(id)?.service ?? id;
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

  /** Rewrites the subject of a logged failure, such as `start of site-server2 on n1 failed`. Quoted output is left alone. */
  inFailure(text: string): string {
    return text.replace(
      /^(\S+)(?: \(every \S+ s\))? of (\S+)(?= on )/u,
      (_subject, operation: string, id: string) => `${this.operation(id, operation)} of ${this.of(id)}`,
    );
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

const known = new WeakMap<Rows, ResourceNames>();

export function namesIn({ resources }: { readonly resources: Rows }): ResourceNames {
  const names = known.get(resources) ?? new ResourceNames(resources);
  known.set(resources, names);
  return names;
}
