/** The part of a CIB that says where one resource runs: reading that takes a hundredth of the time. */
import { baseOf } from '@systole/diagnostics/troubles/names';
import { type Cib, membersOf, type Resource } from '@systole/cib';
import { resourceIds } from './configured-resources.ts';

/** Undefined where no resource is called so, or the names of what runs are made up by its container. */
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
      nodes: status.nodes.map((node) => ({ ...node, history: node.history.filter(({ id }) => ids.has(baseOf(id))) })),
    },
  };
}

const hasBundle = (resource: Resource): boolean => resource.kind === 'bundle' || membersOf(resource).some(hasBundle);
