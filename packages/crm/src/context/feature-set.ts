/** What this program's controllers can do; raised when a message or its effect on the CIB changes. */
export const featureSet = 10;

/**
 * From this one on a lost migration takes along what is known of its target (`status/open-migrations.ts`). All members must
 * make the same of a message, so it begins when the last of them can.
 */
export const keepsMigrationsOpen = 2;

/** From this one on a configuration that gave way to another is kept in the history (`replication/gave-way.ts`). */
export const keepsWhatGaveWay = 3;

/** From this one on a CIB that is too large for one message is sent in parts (`replication/state-parts.ts`). */
export const sendsStateInParts = 10;

/** From this one on members tell each other whom they have alerted of what. */
export const sharesAlerts = 4;

/** From this one on members speak for remote nodes (`status/remote-nodes.ts`). */
export const holdsRemoteNodes = 5;

/**
 * From this one on a DC has remote nodes connected without being asked to. The member with the lowest set leads, so all others
 * know them by then.
 */
export const connectsRemoteNodes = 6;

/** From this one on members tell how soon their watchdogs would reset them. */
export const tellsWatchdogs = 6;

/**
 * From this one on a DC starts bundles with a primitive inside. A remote node keeps its transient attributes when it is connected
 * anew, and the state of a guest node names its machine.
 */
export const knowsBundles = 7;

/**
 * From this one on a node that joins is told what may migrate to it (`member/migration-orders.ts`), and a start on the source
 * closes a migration.
 */
export const tellsMigrations = 8;

/** From this one on `fencing-grace` applies, and fencers exchange power states (`member/fencing-grace.ts`). */
export const supportsFencingGrace = 10;

/** From this one on a migration whose record is lost while its target is away is noted there, and probed when that joins. */
export const notesArrivals = 9;

/** From this one on, replicated messages are applied with the options that the policy engine reads (`replicated-options.ts`). */
export const sharesOptionReader = 10;

/** From this one on members record the failures that get nodes fenced (`status/fencing-failures.ts`). */
export const recordsFencingFailures = 10;

/** From this one on, the status keeps shutdown locks (`status/shutdown-locks.ts`). */
export const keepsShutdownLocks = 10;

/** From this one on stops and demotions are recorded as pending, and a pending start has a digest (`status/operations.ts`). */
export const recordsPendingStops = 10;

/** From this one on the DC tells members which resources run nowhere (`status/outages.ts`). */
export const reportsOutages = 10;
