/**
 * The feature set of this release, the oldest one that it works with, and the gates between the two.
 *
 * All members must apply a replicated message identically, so a change to that waits for the last member's upgrade. To
 * declare such a gate, export a constant whose value is the number in `featureSet`, and test it with
 * `Controller.supports(gate)`, or with `commonFeatureSet >= gate` inside this package. A gate is deleted after its release.
 */
export const featureSet = 16;

/** The only other release that may be a member. */
export const previousRelease = { version: '0.8.0', featureSet: 15 } as const;

/** Losing a migration's record also clears the resource's history on its target (`status/open-migrations.ts`). */
export const keepsMigrationsOpen = 2;

/** A configuration that was superseded after a split brain is kept in the history (`replication/superseded.ts`). */
export const keepsSupersededConfigurations = 3;

/** A CIB that is too large for one message is sent in parts (`replication/state-parts.ts`). */
export const sendsStateInParts = 10;

/** Members share which alerts they have delivered to which recipient. */
export const sharesAlerts = 4;

/** Members relay messages for remote nodes (`status/remote-nodes.ts`). */
export const holdsRemoteNodes = 5;

/**
 * The DC connects to remote nodes by itself. The DC has the lowest feature set, so all other members support them by
 * then.
 */
export const connectsRemoteNodes = 6;

/** Members report their watchdog timeout. */
export const reportsWatchdogs = 6;

/**
 * The DC starts bundles that contain a primitive. A remote node keeps its transient attributes when it reconnects, and
 * a guest node's state names the resource that hosts it.
 */
export const knowsBundles = 7;

/**
 * A joining node is notified of open migrations to it (`member/migration-commands.ts`), and a start on the source closes
 * a migration.
 */
export const repeatsMigrations = 8;

/** `fencing-grace` applies, and fencers exchange power states (`member/fencing-grace.ts`). */
export const supportsFencingGrace = 10;

/**
 * If a migration's record is lost while its target is offline, an arrival is recorded there and probed when the target
 * joins.
 */
export const notesArrivals = 9;

/**
 * Replicated messages are applied with the same option values that the policy engine reads (`replicated-options.ts`).
 */
export const sharesOptionReader = 10;

/** Fencers complete each other's reboots, and record whether each device really fences its nodes. */
export const sharesFencingRecords = 11;

/** Members publish the results of querying each fence device about each of its nodes. */
export const checksFenceDevices = 12;

/** Members record the failures that get nodes fenced (`status/fencing-failures.ts`). */
export const recordsFencingFailures = 10;

/** The status section keeps shutdown locks (`status/shutdown-locks.ts`). */
export const keepsShutdownLocks = 10;

/** Stops and demotions are recorded as pending, and a pending start has a digest (`status/operations.ts`). */
export const recordsPendingStops = 10;

/** The DC reports which resources are not running anywhere (`status/outages.ts`). */
export const reportsOutages = 10;

/** From this feature set on, the result of a failed operation carries the agent's last output. */
export const sendsFailureOutput = 10;

/** A result names the view in which its operation ended (`member/start-permits.ts`). */
export const sendsResultView = 11;

/** From this feature set on, members answer the cluster query for the state of their load balancers. */
export const reportsDirectors = 10;

/** The DC keeps floating addresses off nodes that report a link problem. */
export const tracksLinks = 10;

/** The DC keeps a floating address off a node that reports that another host may be serving it. */
export const holdsAddresses = 14;

/** Members add nodes to their configuration files, and change their quorum settings, while they run. */
export const changesQuorumOnline = 10;

/** One message shuts down all members (`status/cluster-stop.ts`). */
export const stopsWholeCluster = 10;

/** The older record of a member that has lost its CIB competes with the other members' CIBs. */
export const ranksRemainingRecords = 11;

/** CIBs are ranked by their term first (`rank.ts`). */
export const ranksTerms = 12;

/** Members answer the cluster query that runs their standby checks. */
export const checksStandbys = 11;

/** Members count the retries of a failed start, and raise no alerts for retries (`status/retries.ts`). */
export const knowsRetries = 12;

/** The DC requests the check in a resource's `health-check` attribute, and members run it. */
export const runsHealthChecks = 12;

/** A joining node is probed again for resources that may have migrated to it unnoticed (`status/open-migrations.ts`). */
export const reprobesOnJoin = 12;

/** The DC fences a removed remote node that may still run resources (`status/removed-nodes.ts`). */
export const fencesRemovedNodes = 12;

/** A configuration change updates the name of a guest's machine in the guest's state (`status/removed-nodes.ts`). */
export const tracksRenamedMachines = 13;

/** A reload neither fails as a start does, nor closes a migration (`status/operations.ts`). */
export const knowsReloads = 13;

/** Members run the tasks of stored procedures, and answer the cluster query for a replication password. */
export const runsTasks = 14;

/** Members raise an alert when clients cannot reach an instance (`unreachableAlertPrefix`). */
export const alertsUnreachable = 15;

/** Members answer the cluster query that reloads a service. */
export const reloadsServices = 14;

/** Members keep feeding their watchdogs without quorum while node checks run there (`dc/only-stateless.ts`). */
export const knowsStatelessChecks = 14;

/** The DC restarts the instances of a hot standby one at a time. */
export const rollsStandbys = 14;

/** The DC's rolling restart waits for the client probes and the standby check, and honors the options of a request. */
export const testsRestarts = 15;

/** The DC keeps other resources off a member that may run only stateless ones (`statelessOnlyAttribute`). */
export const knowsStatelessOnly = 14;

/** Members derive the secret of a replicated volume from the cluster key, unless it is a parameter. */
export const derivesVolumeSecrets = 15;

/** Members reply to the query that tests their ARP probes. */
export const testsProbes = 15;

/** Members store the origin of a change in its history record. */
export const storesOrigins = 15;

/** Members keep a lost node's leases, and recover their services when they have expired (`status/leases.ts`). */
export const knowsLeases = 15;

/** The DC keeps a service on the node that has its local data (`data-node`). */
export const keepsDataNodes = 16;
