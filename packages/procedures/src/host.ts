/**
 * What a procedure needs from the program that runs it. A procedure is a generator without I/O: it yields one call at a
 * time, and continues with the result, or with the SystoleError that the call failed with. The shell executes the calls
 * against a daemon, and the simulator against a simulated node.
 */
import type {
  Loss,
  NetworkChange,
  NetworkReport,
  ProcedureAction,
  StandbyProblem,
  StatusReport,
  WaitingAction,
} from '@systole/api';
import type { Change, Cib } from '@systole/cib';
import type { Author, DrivenClaim, Progress } from './driven-record.ts';

export type ClusterSettings = NetworkReport & Required<Pick<NetworkReport, 'members' | 'quorum'>>;

export interface Observation {
  readonly cib: Cib;
  readonly status: Pick<
    StatusReport,
    'node' | 'quorate' | 'nodes' | 'resources' | 'lockspaces' | 'timeZone' | 'selfFencing' | 'degraded' | 'forcedStops'
  > & {
    readonly quorum: Pick<StatusReport['quorum'], 'state'>;
  };
  /** The cluster has nothing to do, apart from the retries that `isOnlyRetrying` accepts. */
  readonly isIdle: boolean;
  /** The actions that the cluster has left to do, or undefined while that is unknown. */
  readonly remaining: readonly WaitingAction[] | undefined;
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
  /** Asks the daemon to begin a driven procedure. It does nothing if that run has already begun. */
  readonly begin: (claim: DrivenClaim, author: Required<Pick<Author, 'runId' | 'user' | 'isForced'>>) => void;
  readonly control: (runId: string, action: ProcedureAction) => void;
  readonly changeSettings: (change: NetworkChange, isDryRun: boolean) => void;
  /** Makes the DC stop another node's daemon. */
  readonly shutDown: (node: string) => void;
  /** Takes the node down in the way that the command is named after, such as by restarting its daemon. */
  readonly act: () => void;
  readonly sleep: (ms: number) => void;
  /** Reports the step that the procedure has reached, or what it is waiting for. A driven procedure adds its position. */
  readonly progress: (step: string, progress?: Progress) => void;
  /** `outageWithout` is set if the text warns that this node's departure costs quorum or stops services. */
  readonly remark: (text: string, outageWithout?: string) => void;
}

export type Restart = 'machine' | 'daemon' | 'nothing';

/** What `node reboot` needs in addition. A call that can fail on this machine returns the reason. */
interface RebootHost {
  /** Runs the standby checks of the nodes that would take over from this one. */
  readonly checkStandbys: (node: string) => readonly StandbyProblem[];
  /** Whether the operator has gone, so that the turn must not be taken. */
  readonly isAbandoned: () => boolean;
  readonly update: () => string | undefined;
  /** Has all resources probed again on the node. */
  readonly probe: (node: string) => void;
  /** What the updates require, or why the machine could not reboot and rejoin safely. */
  readonly inspectMachine: () => { readonly restart: Restart } | { readonly failure: string };
  readonly restart: (what: Exclude<Restart, 'nothing'>) => string | undefined;
}

export type Calls = ProcedureHost & RebootHost;

interface Call {
  readonly name: keyof Calls;
  readonly args: readonly unknown[];
}

export type Steps<Result = void> = Generator<Call, Result, unknown>;

export function* call<Name extends keyof Calls>(
  name: Name,
  ...args: Parameters<Calls[Name]>
): Steps<ReturnType<Calls[Name]>> {
  return (yield { name, args }) as ReturnType<Calls[Name]>;
}
