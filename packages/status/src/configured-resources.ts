/** Resources as they are configured: the status leaves out clones that run nowhere. */
import { membersOf, optionValue, type Resource, resourceMeta, unconditionalValues } from '@systole/cib';

/** Of everything that can be asked for by name, whatever holds it. */
export const resourceIds = (resources: readonly Resource[]): readonly string[] =>
  resources.flatMap((resource) => [resource.id, ...resourceIds(membersOf(resource))]);

export interface ConfiguredPrimitive {
  readonly name: string;
  /** It is not stopped on purpose. */
  readonly isWanted: boolean;
}

/** What a resource says of itself counts before what holds it says. */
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
