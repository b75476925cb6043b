/** Reduces a CIB to a small example that still shows a difference, and prints it. */
import { allPrimitives, type Cib, type OperationRecord, resourceIdOf } from '@systole/cib';
import { fromConfiguration } from '../../packages/language/src/model/items.ts';
import { printItems } from '../../packages/language/src/print/print.ts';

/** Lists whose elements can be dropped. Single operation records are kept, so that histories remain realistic. */
const optionalLists = new Set([
  'constraints',
  'meta',
  'pairs',
  'list',
  'utilization',
  'attributes',
  'transientAttributes',
  'tickets',
  'alerts',
  'fencingLevels',
  'resourceDefaults',
  'operationDefaults',
]);

/** Every variant of a value that lacks one optional element. */
function withOneDropped(value: unknown, name = ''): readonly (() => unknown)[] {
  if (typeof value !== 'object' || value === null || name === 'history' || name === 'parameters') return [];
  if ('id' in value && value.id === 'systole-facts') return [];
  if (!Array.isArray(value))
    return Object.entries(value).flatMap(([key, inner]) =>
      withOneDropped(inner, key).map((variant) => () => ({ ...value, [key]: variant() })),
    );
  const list: readonly unknown[] = value;
  return list.flatMap((inner, index) => [
    ...(optionalLists.has(name) ? [() => list.toSpliced(index, 1)] : []),
    ...withOneDropped(inner).map((variant) => () => list.with(index, variant())),
  ]);
}

/** Removes a node or a top-level resource, together with its history. */
function without(cib: Cib, id: string): Cib {
  const { configuration, status } = cib;
  const removed = configuration.resources.filter((resource) => resource.id === id);
  const ids = new Set([id, ...allPrimitives(removed).map((primitive) => primitive.id)]);
  const stays = (name = ''): boolean => !ids.has(resourceIdOf(name)) && !name.startsWith(`${id}-`);
  return {
    ...cib,
    configuration: {
      ...configuration,
      nodes: configuration.nodes.filter(({ name }) => stays(name)),
      resources: configuration.resources.filter((resource) => resource.id !== id),
    },
    status: {
      ...status,
      nodes: status.nodes
        .filter(({ name }) => stays(name))
        .map((node) => ({ ...node, history: node.history.filter((one) => stays(one.id)) })),
    },
  };
}

function variantsOf(cib: Cib): readonly (() => unknown)[] {
  const ids = [
    ...cib.configuration.resources.map(({ id }) => id),
    ...cib.status.nodes.flatMap(({ name }) => name ?? []),
  ];
  return [...ids.map((id) => () => without(cib, id)), ...withOneDropped(cib)];
}

export function shrink(cib: Cib, stillDiffers: (smaller: Cib) => boolean): Cib {
  let smallest = cib;
  let variants = variantsOf(cib);
  for (let index = 0; index < variants.length;) {
    const smaller = variants[index]?.() as Cib;
    if (stillDiffers(smaller)) {
      smallest = smaller;
      variants = variantsOf(smaller);
    } else index += 1;
  }
  return smallest === cib ? cib : shrink(smallest, stillDiffers);
}

function describeRecord({ operation, intervalMs, exitCode, status, digest, isClosed }: OperationRecord): string {
  const name = intervalMs > 0 ? `${operation}/${intervalMs / 1000}s` : operation.replace('monitor', 'probe');
  if (status === -1) return `${name}=pending`;
  const notes = (digest === undefined && exitCode === 0 ? '[no digest]' : '') + (isClosed === true ? '[closed]' : '');
  return `${name}${exitCode === 0 ? '' : `=${exitCode}`}${notes}`;
}

export function describeCib({ header, configuration, status }: Cib): readonly string[] {
  const nodes = status.nodes.map(({ name, inCluster, expected, join = 'member', transientAttributes, history }) => {
    const state =
      inCluster === 'true' && join === 'member' ? [] : [`in_ccm=${inCluster} join=${join} expected=${expected}`];
    const attributes = transientAttributes.flatMap(({ pairs }) => pairs.map((pair) => `${pair.name}=${pair.value}`));
    const histories = history.map(
      ({ id, operations }) =>
        `${id}(${operations
          .toSorted((a, b) => a.callId - b.callId)
          .map(describeRecord)
          .join(' ')})`,
    );
    return [`${name}:`, ...state, ...attributes, ...histories].join(' ');
  });
  const statements = printItems(fromConfiguration(configuration))
    .replaceAll(/\s*\\\n\s*/gu, ' ')
    .trim()
    .split('\n');
  return [
    ...statements.filter((line) => !/^node (?:\S+: )?\S+$/u.test(line)),
    ...(header.hasQuorum === true ? [] : ['no quorum']),
    ...status.tickets.map((ticket) => `ticket ${JSON.stringify(ticket)}`),
    ...nodes,
  ];
}
