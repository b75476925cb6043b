/** The commands that operators run against a live cluster. */

/** An operator command, submitted through a random running node. */
export type OperatorCommand =
  | { readonly type: 'standby' | 'online'; readonly node: number }
  | { readonly type: 'cleanUp'; readonly resource: string }
  | { readonly type: 'move'; readonly resource: string; readonly node: number }
  | { readonly type: 'clear'; readonly resource: string }
  /** Begins an operation that the cluster must finish. The client does nothing more. Only a move uses `node`. */
  | {
      readonly type: 'begin';
      readonly operation: (typeof temporaryOperations)[number];
      readonly resource: string;
      readonly node: number;
    }
  /** Sends two changes through two nodes at the same moment. Each is valid, but they use the same id. */
  | { readonly type: 'clash' }
  | ServiceCommand
  | VersionCommand
  | DatabaseSetupCommand
  | VolumeCommand
  | ResourceCommand
  | MemberCommand
  | CarelessCommand
  /** Maintenance of one node or of the whole cluster. It is ended after the fault phase. */
  | { readonly type: 'maintenance'; readonly node?: number; readonly isOn: boolean }
  /** Clears a resource's whole history, on one node or on all. */
  | { readonly type: 'refresh'; readonly resource: string; readonly node?: number }
  /** Removes a node from the configuration, whether or not it is running. It adds itself again when it joins. */
  | { readonly type: 'removeNode'; readonly node: number }
  /** `via` is the machine on which the command is run. By default it is a random one, which may be paused. */
  | { readonly type: 'fence'; readonly node: number; readonly action: 'off' | 'reboot'; readonly via?: number }
  /**
   * Submits a statement with the seed's mistake number `index` (`mistakes.ts`), and undoes it later if it is accepted.
   */
  | { readonly type: 'mistake'; readonly index: number }
  /** Rotates the cluster key. */
  | { readonly type: 'rotateKey' }
  | LinkCommand
  | RebootCommand
  /** Sets a node's votes, which adds it to the voters or removes it from them. */
  | { readonly type: 'votes'; readonly node: number; readonly votes: number }
  /** Sets the rule that breaks a tie, without first turning off the previous one. */
  | { readonly type: 'tieRule'; readonly rule: TieRule }
  /** Adds or removes the cluster's quorum device. */
  | { readonly type: 'quorumDevice'; readonly isOn: boolean }
  /** `cluster stop --all`. Each daemon is started again within `downMs` of its exit. */
  | { readonly type: 'stopCluster'; readonly downMs: number }
  /** Stops waiting for nodes that have not been seen. */
  | { readonly type: 'quorumProceed' };

export const temporaryOperations = ['restart', 'move', 'relocate'] as const;

/** Adds or removes a link on all nodes. Unfinished changes are requested again after the fault phase. */
export interface LinkCommand {
  readonly type: 'addLink' | 'removeLink';
  readonly link: number;
}

/** `node reboot --run`, on the node itself. An update that `breaks` succeeds, but makes the node's standby check fail. */
export interface RebootCommand {
  readonly type: 'reboot';
  readonly node: number;
  readonly updateMs: number;
  readonly update: 'works' | 'fails' | 'breaks';
  /** The update needs only a restart of the daemon. */
  readonly restartsDaemon?: boolean;
  readonly killedAfterMs?: number;
}

export const isLinkCommand = (command: OperatorCommand): command is LinkCommand =>
  command.type === 'addLink' || command.type === 'removeLink';

/** A procedure from the manual, of several requests. The operator runs one at a time, and repeats it until it succeeds. */
export type MemberCommand =
  /** Adds a spare or removed machine with a blank disk. An old token has the settings that the cluster started with. */
  | { readonly type: 'addMember'; readonly node: number; readonly isTokenOld?: boolean }
  /** Removes a node. Its machine keeps its disk. */
  | { readonly type: 'removeMember'; readonly node: number; readonly exit: MemberExit }
  /** Replaces a node with a blank machine of the same name. */
  | { readonly type: 'replaceMember'; readonly node: number; readonly exit: MemberExit; readonly isTokenOld?: boolean }
  /** Powers on a removed machine with its old disk, by mistake. */
  | { readonly type: 'startRemoved'; readonly node: number; readonly forMs: number }
  | { readonly type: 'timing'; readonly suspectMs: number };

/** How a node is taken out of service: by `cluster stop` on it, by `--drain` on another node, or by losing power. */
export const memberExits = ['stop', 'drain', 'dead'] as const;
export type MemberExit = (typeof memberExits)[number];

const memberCommands: ReadonlySet<string> = new Set<MemberCommand['type']>([
  'addMember',
  'removeMember',
  'replaceMember',
  'startRemoved',
  'timing',
]);

export const isMemberCommand = (command: OperatorCommand): command is MemberCommand => memberCommands.has(command.type);

/** A command that starts at once, and is not repeated. */
export type CarelessCommand =
  | ProcedureCommand
  | { readonly type: 'renameCluster' }
  | { readonly type: 'heartbeat'; readonly heartbeatMs: number }
  /** All machines are lost, and are rebuilt from a backup. The `old` ones are instead powered on again as they were. */
  | {
      readonly type: 'restore';
      readonly old: readonly number[];
      readonly oldAfterMs: number;
      /** The old machines have lost their membership records, but not their CIBs. */
      readonly isDamaged?: boolean;
    };

export const procedureKinds = [
  'add',
  'replace',
  'remove',
  'restart',
  'address',
  'cancel',
  'prove',
  'crashTest',
  'stop',
  'fence',
] as const;

export interface ProcedureCommand {
  readonly type: 'procedure';
  readonly kind: (typeof procedureKinds)[number];
  readonly node: number;
  /** The shell is killed when it has sent this many requests. */
  readonly killedAfter?: number;
  /** A drained daemon is started again this long after its exit. Default: when the faults end. */
  readonly returnsAfterMs?: number;
  /** With `--force`. */
  readonly isForced?: boolean;
}

export const isCarelessCommand = (command: OperatorCommand): command is CarelessCommand =>
  ['procedure', 'renameCluster', 'heartbeat', 'restore'].includes(command.type);

export const tieRules = ['none', 'twoNode', 'lowest', 'highest'] as const;
type TieRule = (typeof tieRules)[number];

/** A change to the configuration of a resource that may be running. */
export type ResourceCommand =
  | { readonly type: 'stop' | 'start'; readonly resource: string }
  /** Changes a primitive's parameter. The default name is `value`. */
  | { readonly type: 'parameter'; readonly resource: string; readonly name?: ParameterName; readonly value: number }
  | { readonly type: 'agentType'; readonly resource: string; readonly agent: SimulatedAgent }
  /** Manages or unmanages a resource. It is managed again after the fault phase. */
  | { readonly type: 'managed'; readonly resource: string; readonly isOn: boolean }
  /** Removes `remote-node` from a virtual machine, which stays configured. */
  | { readonly type: 'removeGuest'; readonly resource: string }
  | { readonly type: 'cloneKind'; readonly resource: string; readonly kind: CloneKind }
  /** Sets the bundle's number of replicas, at most the initial number. */
  | { readonly type: 'replicas'; readonly resource: string; readonly count: number }
  /** Deletes a primitive, group, clone or group member. */
  | { readonly type: 'delete'; readonly resource: string }
  /** Renames a resource that may be running, or restores its original name. */
  | { readonly type: 'rename'; readonly resource: string }
  /** Re-creates a resource with its initial definition, optionally with a new address. */
  | { readonly type: 'create'; readonly resource: string; readonly address?: number }
  /**
   * Replaces the whole configuration with the initial one, minus one resource. If `address` is given, all others get
   * that address.
   */
  | { readonly type: 'import'; readonly resource: string; readonly address?: number };

/**
 * The parameters of the simulated agents. `address` identifies the service, `value` is read at start, and `level` is
 * read at start and on reload.
 */
export const parameterNames = ['address', 'value', 'level'] as const;
export type ParameterName = (typeof parameterNames)[number];
/** An anonymous clone runs one instance per node, a unique one up to two. */
export const cloneKinds = ['anonymous', 'unique', 'promotable'] as const;
type CloneKind = (typeof cloneKinds)[number];
export const simulatedAgents = ['sim:service', 'sim:mount', 'other:service'] as const;
export type SimulatedAgent = (typeof simulatedAgents)[number];

/** `systole service publish`, or `service deploy --run`. */
export interface VersionCommand {
  readonly type: 'version';
  readonly kind: 'files' | 'release';
  readonly resource: string;
  readonly node: number;
  /** The files need a restart, as every release does. */
  readonly isRestarted?: boolean;
  readonly hasOnce?: boolean;
  /** The release's `--run` and `--undo` stop the program, as many packages do. */
  readonly stopsInstance?: boolean;
  /** For this long, an action of this version fails on one node, or on all. */
  readonly failure?: {
    readonly action: 'install' | 'check' | 'once' | 'test' | 'undo';
    readonly node?: number;
    readonly forMs: number;
  };
  readonly killedAfter?: number;
  readonly cancelledAfterMs?: number;
}

/** `systole service deploy`, `add`, `set` or `remove`. */
export type ServiceCommand =
  /** `mustSucceed` tells the laws that the release is good and nothing is in the way. */
  (
    | { readonly type: 'deploy'; readonly mustSucceed?: boolean }
    | {
        readonly type: 'service';
        readonly verb: 'add' | 'set' | 'remove';
        /** The new program cannot start. */
        readonly isBroken?: boolean;
        /** `set` changes only this setting. Otherwise it changes the unit, or the command's environment. */
        readonly needs?: readonly string[];
      }
  ) & {
    readonly resource: string;
    readonly node: number;
    readonly killedAfter?: number;
    readonly cancelledAfterMs?: number;
    /** The restarted instances pass their check, but listen only on the loopback interface. */
    readonly isUnreachable?: boolean;
  };

/** `postgresql setup` on `node`, which creates the deleted resources `db` and `address`. Another node may cancel it. */
export interface DatabaseSetupCommand {
  readonly type: 'setUpDatabase';
  readonly node: number;
  readonly killedAfter?: number;
  readonly cancelledAfterMs?: number;
  readonly stopFails?: boolean;
}

/** `service set --data` on `node` or, with `replaces`, `service replace-disk` for that node's copy. Another node may cancel it. */
export interface VolumeCommand {
  readonly type: 'volume';
  readonly node: number;
  readonly replaces?: number;
  /** The command that creates the volume also brings a release. */
  readonly release?: 'working' | 'broken';
  readonly killedAfter?: number;
  readonly cancelledAfterMs?: number;
  readonly failingTask?: string;
}
