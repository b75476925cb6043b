/** Cluster options by CIB rather than by configuration. */
import { type Cib, clusterOption as read, type ClusterOptionName } from '@systole/cib';

export const clusterOption = <Name extends ClusterOptionName>(cib: Cib, name: Name): ReturnType<typeof read<Name>> =>
  read(cib.configuration, name);
