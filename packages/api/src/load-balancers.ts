/** The state of IPVS load balancers (`ocf:systole:ipvs`), as the directors report it. */

export interface LoadBalancers {
  readonly balancers: readonly LoadBalancer[];
  /** Members that did not respond in time. */
  readonly missing: readonly string[];
}

export interface LoadBalancer {
  /** Id of the primitive. */
  readonly resource: string;
  /** The addresses in its `drain` parameter. */
  readonly drain: readonly string[];
  readonly directors: readonly (DirectorReport & { readonly node: string })[];
}

/** What one node reports about one load balancer that runs on it. */
export interface DirectorReport {
  readonly resource: string;
  readonly services: readonly VirtualServiceRow[];
  /** Why the state could not be read; `services` is empty then. */
  readonly problem?: string;
}

export interface VirtualServiceRow {
  /** As `ipvsadm` names it: `-t 10.0.0.100:80`. */
  readonly name: string;
  readonly scheduler: string;
  readonly servers: readonly RealServerRow[];
}

export interface RealServerRow {
  readonly address: string;
  /** `unchecked`: the ruleset has no health check for it. */
  readonly health: 'up' | 'down' | 'unchecked';
  /** Why the health check failed. */
  readonly reason?: string;
  /** What keeps new connections from it: the `drain` parameter, or a file in the `maintenance` directory. */
  readonly drainedBy?: 'parameter' | 'file';
  /** Its weight in the ruleset. */
  readonly configuredWeight: number;
  /** Its weight in the kernel; 0 if the kernel does not have it. */
  readonly weight: number;
  readonly activeConnections: number;
  readonly inactiveConnections: number;
}
