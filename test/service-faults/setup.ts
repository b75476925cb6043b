/** What a published recipe or example supplies to the service fault table. Scripts run as root in a shell. */
import type { SystemdCluster } from '../lab/systemd-cluster.ts';

export const serviceAddress = '10.77.0.100';

/** A fault that lasts until it is undone. */
export interface Condition {
  readonly begin: string;
  readonly end: string;
}

export interface Setup {
  /** The name of the recipe or example. */
  readonly name: string;
  /** Programs and files that the host must have. */
  readonly needs: readonly string[];
  /** Installs the service on the nodes, before the cluster is formed. `cleanUp` is disposed after the machines are off. */
  readonly install: (cluster: SystemdCluster, cleanUp: AsyncDisposableStack) => Promise<void>;
  /** The command that an operator types, as published. */
  readonly configure: string;
  /** The resource that an operator moves. */
  readonly resource: string;
  /** One request by a client. `$n` is its number. It must fail within a few seconds if the service does not work. */
  readonly request: string;
  /** If a request stores its number: prints all stored numbers, on the client. */
  readonly readBack?: string;
  /** Matches the command line of the service's main process. A copy is a node with such a process. */
  readonly mainProcess: RegExp;
  /** Matches the command line of a process that the main process replaces by itself. */
  readonly worker?: RegExp;
  /** Makes the service on a node return errors without exiting. */
  readonly errors: Condition;
  /** Keeps the service from starting on a node. */
  readonly brokenConfiguration: Condition;
  /** How a deployment tool or a package restarts the service. */
  readonly restart: string;
  /** A directory on the file system of the service's data. */
  readonly dataDirectory?: string;
}
