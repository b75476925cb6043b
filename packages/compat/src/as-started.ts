/**
 * Agents read their own definition through Pacemaker's tools, and refuse to work if it is not what they expect. An
 * agent that stops a deleted or changed resource therefore sees the definition that the resource was started with. The
 * rest of the CIB is current.
 */
import { resourceIdOf, allPrimitives, type Cib, type Configuration, membersOf, type Resource } from '@systole/cib';
import type { StartedConfiguration } from '@systole/node';

export interface Past {
  /** Undefined if this daemon has not run an operation for the resource since it started. */
  readonly started: StartedConfiguration | undefined;
  /** Earlier configurations from the change history, newest first. */
  readonly earlier: () => Iterable<Configuration>;
}

/** The configuration that the agent of `instance` should see; undefined if that is the current one. */
export function configurationAsStarted(
  current: Configuration,
  instance: string,
  past: Past,
): Configuration | undefined {
  const id = resourceIdOf(instance);
  const { started } = past;
  if (id === '') return undefined;
  if (definitionIn(current, id).length > 0) {
    if (started?.isStopping !== true || started.configuration === current) return undefined;
    const old = started.configuration;
    return definitionIn(old, id).length > 0 && summary(old, id) !== summary(current, id) ? old : undefined;
  }
  if (started !== undefined && definitionIn(started.configuration, id).length > 0) return started.configuration;
  // A stop always passes through this daemon, so the history is searched only for resources that run on this node.
  if (started === undefined) return undefined;
  for (const old of past.earlier()) if (definitionIn(old, id).length > 0) return old;
  return undefined;
}

/** The CIB with the definition of `instance`, and the defaults, taken from `old`. */
export function withDefinition(cib: Cib, instance: string, old: Configuration): Cib {
  const definition = definitionIn(old, resourceIdOf(instance));
  const ids = new Set(definition.flatMap(idsIn));
  const others = cib.configuration.resources.filter((resource) => !idsIn(resource).some((id) => ids.has(id)));
  const { resourceDefaults, operationDefaults } = old;
  const resources = [...others, ...definition];
  return { ...cib, configuration: { ...cib.configuration, resources, resourceDefaults, operationDefaults } };
}

const idsIn = (resource: Resource): readonly string[] => [resource.id, ...membersOf(resource).flatMap(idsIn)];

/**
 * The outermost resource that contains the primitive, preceded by the templates that it uses. Empty if the primitive
 * does not exist.
 */
function definitionIn({ resources }: Configuration, id: string): readonly Resource[] {
  const outer = resources.find((resource) => idsIn(resource).includes(id));
  if (outer === undefined) return [];
  const templates = new Set(allPrimitives([outer]).map(({ template }) => template));
  return [...resources.filter((resource) => templates.has(resource.id)), outer];
}

/**
 * These meta attributes control a resource rather than define it. Some agents read them to find out why they are being
 * stopped.
 */
const commands: ReadonlySet<unknown> = new Set(['target-role', 'is-managed', 'maintenance']);

/** A definition as comparable text, without the controlling meta attributes. */
function summary(configuration: Configuration, id: string): string {
  const parts = [definitionIn(configuration, id), configuration.resourceDefaults, configuration.operationDefaults];
  return JSON.stringify(parts, (key, value: unknown) =>
    key === 'meta'
      ? (value as Resource['meta']).flatMap(({ pairs }) => pairs).filter(({ name }) => !commands.has(name))
      : value,
  );
}
