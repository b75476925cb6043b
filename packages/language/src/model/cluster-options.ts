/** The cluster options of a configuration that is being edited. */
import { type ClusterOptions, emptyConfiguration, readClusterOptions } from '@systole/cib';
import type { Item } from './items.ts';

export const clusterOptionsOf = (items: readonly Item[]): ClusterOptions =>
  readClusterOptions({
    ...emptyConfiguration,
    options: items.flatMap((item) => (item.kind === 'options' ? [item.value] : [])),
  });
