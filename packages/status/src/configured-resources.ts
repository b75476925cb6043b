/** Lists resources from the configuration, because the status omits clones without running instances. */
import { membersOf, optionValue, type Resource, resourceMeta, unconditionalValues } from '@systole/cib';

/** The ids of all resources, including nested ones. */
export const resourceIds = (resources: readonly Resource[]): readonly string[] =>
  resources.flatMap((resource) => [resource.id, ...resourceIds(membersOf(resource))]);

export interface ConfiguredPrimitive {
  readonly name: string;
  /** False if the resource is deliberately stopped. */
  readonly isWanted: boolean;
}

/** Lists all primitives. A resource's own `target-role` overrides its parent's. */
export const configuredPrimitives = (
  resources: readonly Resource[],
  isOuterWanted = true,
): readonly ConfiguredPrimitive[] =>
  resources.flatMap((resource): readonly ConfiguredPrimitive[] => {
    const role = unconditionalValues(resource.meta).get('target-role');
    const isWanted = role === undefined ? isOuterWanted : optionValue(resourceMeta['target-role'], role) !== 'Stopped';
    return resource.kind === 'primitive'
      ? [{ name: resource.id, isWanted }]
      : configuredPrimitives(membersOf(resource), isWanted);
  });
