/** Reduces a CIB to the part that determines where one resource runs, which is about 100 times faster to evaluate. */
import { type Cib, membersOf, type Resource, resourceIdOf } from '@systole/cib';
import { resourceIds } from './configured-resources.ts';

/** Returns undefined if there is no such resource, or if it is part of a bundle, whose instance names are generated. */
export function onlyWith({ configuration, status, ...header }: Cib, name: string): Cib | undefined {
  const { resources } = configuration;
  const holder = resources.find((resource) => resource.kind !== 'template' && resourceIds([resource]).includes(name));
  if (holder === undefined || hasBundle(holder)) return undefined;
  const ids = new Set(resourceIds([holder]));
  return {
    ...header,
    configuration: {
      ...configuration,
      resources: [holder, ...resources.filter(({ kind }) => kind === 'template')],
      constraints: [],
    },
    status: {
      ...status,
      nodes: status.nodes.map((node) => ({
        ...node,
        history: node.history.filter(({ id }) => ids.has(resourceIdOf(id))),
      })),
    },
  };
}

const hasBundle = (resource: Resource): boolean => resource.kind === 'bundle' || membersOf(resource).some(hasBundle);
