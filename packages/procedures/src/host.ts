/**
 * What a procedure needs from the program that runs it. A procedure is a generator without I/O: it yields one call at a
 * time, and continues with the result, or with the SystoleError that the call failed with. The shell executes the calls
 * against a daemon, and the simulator against a simulated node.
 */
import type { Loss, NetworkChange, NetworkReport, StatusReport } from '@systole/api';
import type { Change, Cib } from '@systole/cib';

export type ClusterSettings = NetworkReport & Required<Pick<NetworkReport, 'members' | 'quorum'>>;

export interface Observation {
  readonly cib: Cib;
  readonly status: Pick<StatusReport, 'node' | 'quorate' | 'nodes' | 'resources' | 'timeZone'> & {
    readonly quorum: Pick<StatusReport['quorum'], 'state'>;
  };
  /** The cluster has nothing to do, apart from the retries that `isOnlyRetrying` accepts. */
  readonly isIdle: boolean;
  readonly settings: ClusterSettings;
  /** Milliseconds of a monotonic clock. */
  readonly now: number;
  /** Milliseconds since the Unix epoch. */
  readonly wall: number;
}

export interface ProcedureHost {
  readonly observe: () => Observation;
  /** What the loss of a node would cause, or why that is unknown. */
  readonly assess: (node: string) => Loss | string;
  /** Returns the new version of the CIB. */
  readonly change: (change: Change, command: string) => string;
  readonly changeSettings: (change: NetworkChange, isDryRun: boolean) => void;
  /** Makes the DC stop another node's daemon. */
  readonly shutDown: (node: string) => void;
  /** Takes the node down in the way that the command is named after, such as by restarting its daemon. */
  readonly act: () => void;
  readonly sleep: (ms: number) => void;
  /** Reports the step that the procedure has reached, or what it is waiting for. */
  readonly progress: (step: string) => void;
  /** `outageWithout` is set if the text warns that this node's departure costs quorum or stops services. */
  readonly remark: (text: string, outageWithout?: string) => void;
}

interface Call {
  readonly name: keyof ProcedureHost;
  readonly args: readonly unknown[];
}

export type Steps<Result = void> = Generator<Call, Result, unknown>;

export function* call<Name extends keyof ProcedureHost>(
  name: Name,
  ...args: Parameters<ProcedureHost[Name]>
): Steps<ReturnType<ProcedureHost[Name]>> {
  return (yield { name, args }) as ReturnType<ProcedureHost[Name]>;
}
