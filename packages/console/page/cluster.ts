/** The cluster as all views see it: the latest status, classified once, and whether it is stale. */
import type { ConsoleCeiling, ConsoleStatus } from '@systole/api/console';
import { createContext } from 'preact';
import { useContext } from 'preact/hooks';
import type { Instance } from './model/states.ts';

export interface Cluster {
  readonly status: ConsoleStatus;
  readonly instances: readonly Instance[];
  /** The names of all nodes and resources, of the user, and of a service that is being added. */
  readonly names: ReadonlySet<string>;
  /** Grows with each cluster event. */
  readonly eventCount: number;
  /** Milliseconds since 1970; updated at least twice a minute. */
  readonly now: number;
}

export const ClusterContext = createContext<Cluster | undefined>(undefined);

/** True while the status may be out of date. Nothing may look healthy then. */
export const StaleContext = createContext(false);

/** What the console offers to this session. Roles may allow less, which only a preview can tell. */
export const CeilingContext = createContext<ConsoleCeiling>('look');

export const useIsReadOnly = (): boolean => useContext(CeilingContext) === 'look';

/** True if the user's roles lack `write cib`. Fencing, configuration changes and the `service` commands require it. */
export const RestrictedContext = createContext(false);

/** Logs can contain secrets, so they require `write cib` and a session that is not read-only. */
export const MayReadLogsContext = createContext(false);

/** Whether to offer changes of the configuration, including those of services. */
export function useMayConfigure(): boolean {
  const isRestricted = useContext(RestrictedContext);
  return useContext(CeilingContext) === 'configure' && !isRestricted;
}

export function useCluster(): Cluster {
  const cluster = useContext(ClusterContext);
  if (cluster === undefined) throw new Error('useCluster was called before the status was loaded');
  return cluster;
}
