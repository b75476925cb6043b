/** What the cluster of a run is like: its nodes, links, quorum, fencing and resources. */
import { firstReplica } from './machine-numbers.ts';

export interface ResourceSettings {
  readonly id: string;
  readonly kind: 'primitive' | 'group' | 'clone' | 'promotable';
  /** Of a group. */
  readonly members: readonly string[];
  readonly stickiness: number;
  readonly migrationThreshold: number;
  /** The node it prefers, by number, if any; a remote node's is above 30, a guest's above 35. */
  readonly prefers?: number;
  /** Must be where this one is, and start after it. */
  readonly with?: string;
  /** The timeout of its start, stop, promotion, demotion and migration, if they may take long. */
  readonly timeoutMs?: number;
  /** A virtual machine, which moves without a stop. */
  readonly migrates?: boolean;
  /** The machine that it is, whose services the cluster runs as well: numbered from 36 on. */
  readonly guest?: number;
  /** Of the clone or promotable clone that is called `bundle`: its instances run in so many containers. */
  readonly replicas?: number;
}

export interface ClusterSettings {
  readonly nodes: number;
  /** Machines without a vote; they are numbered from 31 on. Absent: none. */
  readonly remotes?: number;
  readonly links: number;
  readonly multicast: boolean;
  /** Datagrams are messages to a process group of Corosync; there is one link. */
  readonly corosync?: boolean;
  readonly fencing: boolean;
  /** Fencing is by each machine's watchdog alone: there are no devices. */
  readonly watchdog?: boolean;
  /** Fencing is by messages on so many shared disks, with a watchdog behind each reader: there are no devices. */
  readonly fenceDisks?: 1 | 3;
  /** How many fence devices reach every machine; absent: two. */
  readonly fenceDevices?: number;
  /** They wait before they act: alike for all nodes, for the first node only, by chance, or for the node with the first resource. */
  readonly fenceDelay?: FenceDelay;
  /** `fencing-grace`; absent: none. */
  readonly graceMs?: number;
  readonly noQuorumPolicy: 'stop' | 'freeze' | 'demote' | 'suicide' | 'ignore';
  readonly quorum:
    | 'majority'
    | 'twoNode'
    | 'waitForAll'
    | 'tieBreaker'
    | 'lastManStanding'
    /** A third site votes where nodes are split in half (`arbiter`), or for the last that is left (`arbiterLast`). */
    | 'arbiter'
    | 'arbiterLast';
  /** What votes in the arbiter's place: a shared disk, or an object behind HTTP. */
  readonly witness?: WitnessKind;
  /** How kernels say that something of a service has ended; absent: not at all, and the next monitor finds out. */
  readonly hints?: HintKind;
  readonly resources: readonly ResourceSettings[];
  /** Cluster options are written in several sets, under former names and in mixed letter case, as this seed decides. */
  readonly spellingSeed?: number;
  /** People are told of what happens. */
  readonly alerts?: boolean;
  /** All machines mount one file system, whose locks their kernels share. */
  readonly locks?: boolean;
  /** A change of the configuration is submitted about so often; 0: never. */
  readonly loadMs: number;
  /** Seal datagrams for real; else only their frame is there, which is quicker. */
  readonly isSealed: boolean;
}

export const fenceDelays = ['alike', 'first', 'chance', 'priority'] as const;
export type FenceDelay = (typeof fenceDelays)[number];

export const hintKinds = ['prompt', 'unreliable'] as const;
export type HintKind = (typeof hintKinds)[number];

export type WitnessKind = 'disk' | 'http';

/** Each machine has a watchdog, which resets it when it is not fed. */
export const hasWatchdogs = ({ fencing, watchdog, fenceDisks }: ClusterSettings): boolean =>
  fencing && (watchdog === true || fenceDisks !== undefined);

/** Something votes beside the nodes. */
export const hasDevice = ({ quorum }: ClusterSettings): boolean => quorum === 'arbiter' || quorum === 'arbiterLast';
export const hasArbiter = (settings: ClusterSettings): boolean => hasDevice(settings) && settings.witness === undefined;

/** The resources that run the containers of a bundle. */
export const containersOf = ({ id, replicas = 0 }: ResourceSettings): readonly string[] =>
  Array.from({ length: replicas }, (_, number) => `${id}-podman-${number}`);

/** Machines that are services of members, and nodes, by the resource that each one is. */
export const guestsByResource = ({ resources }: Pick<ClusterSettings, 'resources'>): ReadonlyMap<string, number> =>
  new Map(
    resources.flatMap((one) =>
      one.guest === undefined
        ? containersOf(one).map((container, number) => [container, firstReplica + 1 + number] as const)
        : [[one.id, one.guest] as const],
    ),
  );

export const guestMachines = (settings: Pick<ClusterSettings, 'resources'>): readonly number[] => [
  ...guestsByResource(settings).values(),
];

/** Ids that agents see: of a group its members, of a clone its primitive. */
export const primitivesOf = (resources: readonly ResourceSettings[]): readonly string[] =>
  resources.flatMap(({ id, kind, members }) =>
    kind === 'group' ? members : kind === 'primitive' ? [id] : [`${id}-p`],
  );
