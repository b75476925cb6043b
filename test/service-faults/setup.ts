/** What a published recipe or example supplies to the service fault table. Scripts run as root in a shell. */
import type { KernelOptions } from '../lab/installed-kernel-machines.ts';
import type { InstallOptions } from '../lab/installed-machines.ts';
import type { SystemdCluster } from '../lab/systemd-cluster.ts';

export const serviceAddress = '10.77.0.100';

/** A fault that lasts until it is undone. */
export interface Condition {
  readonly begin: string;
  readonly end: string;
}

/** For a service that runs on every node. A copy is then a node that has the service address, or accepts writes. */
interface Standby {
  /**
   * Succeeds, on the client, if the instance at `$host` could take over. `$n` is the number of the latest successful
   * request, which a replica must have.
   */
  readonly isReady: string;
  /** Only for an address with `allow-duplicates`: how long two nodes may have it. */
  readonly overlapMsMax?: number;
  /** Absent for a hot standby that stores no data. */
  readonly replication?: Replication;
}

export interface Replication {
  /** Keeps a replica from receiving writes, while all servers keep running. It is imposed on the replica. */
  readonly broken: Condition;
  /** Writes more than the primary keeps for an absent replica, on the client. */
  readonly bulkWrite: string;
  /** For a copy on the second disk of a guest kernel: suspends that disk, so that the host can take a snapshot of it. */
  readonly pausedDisk?: Condition;
  /** If replication is asynchronous: how many acknowledged writes one fault may lose. About four are made per second. */
  readonly lostWritesMax?: number;
  /** Replaces that limit for a set-up with `clients`: for how long writes may be acknowledged, and then lost. */
  readonly lossMsMax?: number | undefined;
  /** How long the replica may be silent before it counts as lost, if that is not 10 s. */
  readonly timeoutMs?: number;
}

export interface Setup {
  /** The name of the recipe or example. */
  readonly name: string;
  /** If this is a further column of a recipe or example: the name of that, which `name` then differs from. */
  readonly variantOf?: string;
  /** Gives each node its own kernel, and a minimal Debian with these packages instead of the host's programs. */
  readonly kernels?: Pick<KernelOptions, 'disk' | 'hasSecondNetwork'> & { readonly packages: readonly string[] };
  /** The default is n1 and n2. */
  readonly nodes?: readonly string[];
  /** How the machines are installed, if they need other packages than the host's. */
  readonly machines?: () => Promise<InstallOptions>;
  /** Programs and files that the host must have. */
  readonly needs: readonly string[];
  /** Installs the service on the nodes, before the cluster is formed. `cleanUp` is disposed after the machines are off. */
  readonly install: (cluster: SystemdCluster, cleanUp: AsyncDisposableStack) => Promise<void>;
  /** Forms the cluster. By default, all machines are members, and have fence devices. */
  readonly form?: (cluster: SystemdCluster, profile: string | undefined) => Promise<void>;
  /** True if the cluster does not power a lost node on again. The lab then does that when the service is back. */
  readonly leavesNodeOff?: true;
  /** The command that an operator types on n1, as published, or a function that runs several steps. */
  readonly configure: string | ((cluster: SystemdCluster) => Promise<void>);
  /** The address that clients use, if it is not `serviceAddress`. */
  readonly address?: string;
  /** True if several replicas run, each with its own address. A copy is then a node that has the service address. */
  readonly hasReplicas?: true;
  /** The resource that an operator moves. */
  readonly resource: string;
  /**
   * One request by a client. `$n` is its number. It must fail within a few seconds if the service does not work. With
   * `replication`, it must go to `$host`, which is the service address or a node's own address.
   */
  readonly request: string;
  /** If a request stores its number: prints all stored numbers, on the client. */
  readonly readBack?: string;
  /** A program with concurrent clients, which prints `NUMBER TIME` for each acknowledged write. Its argument is the first number. */
  readonly clients?: readonly string[];
  /** Matches the command line of the service's main process. A copy is a node with such a process. */
  readonly mainProcess: RegExp;
  /** If a main process may be paused: it is a copy only while this file on its node matches. */
  readonly runsIf?: { readonly file: string; readonly matches: RegExp };
  /** The published interval of the service's check and its timeout, if not 10 s and 5 s. They bound a false status. */
  readonly check?: { readonly intervalMs?: number; readonly confirmationMs?: number };
  /** How long a start may take in the lab, if that is minutes. */
  readonly startMs?: number;
  /** Matches the command line of a process that the main process replaces by itself. */
  readonly worker?: RegExp;
  /** For a service in the kernel, which signals do not reach: what takes the place of killing and of freezing it. */
  readonly inKernel?: { readonly crash: string; readonly hang: Condition };
  /** Makes the service on a node return errors without exiting. A virtual machine has no such state. */
  readonly errors?: Condition;
  /** Takes all connections of the service on a node. */
  readonly overload?: Condition;
  /** Keeps the service from starting on a node. */
  readonly brokenConfiguration: Condition;
  /** How a deployment tool or a package restarts the service. */
  readonly restart: string;
  /** A directory on the file system of the service's data, which is filled. It must not be the machine's root. */
  readonly dataDirectory?: string;
  /** A shell pattern for the service's log files, which are shown after a failed cell. */
  readonly logFiles?: string;
  readonly standby?: Standby;
}
