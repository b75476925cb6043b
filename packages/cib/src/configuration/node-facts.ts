/** The facts that the daemons publish in transient node attributes. `published-facts.ts` writes and reads them. */
import { formatLeases, type Lease, parseLeases } from '../model/leases.ts';
import type { BackupReport } from './backups.ts';
import type { PresentedCertificate } from './certificates.ts';
import { type FactSchema, fields, flag, json, text, time } from './fact-schemas.ts';
import { type AddressHold, type LinkProblem, linkProblemKinds } from './floating-addresses.ts';
import type { PreparationReport } from './preparation.ts';
import type { ReachabilityVerdict } from './reachability.ts';
import { type VersionReports, versionStates } from './versions.ts';

export interface NodeFact<Value> {
  /** The attribute. If it ends in `-`, the ID of a resource or the name of a service follows. */
  readonly name: string;
  readonly schema: FactSchema<Value>;
  /** A change can make the DC plan again. Any other fact is private: only alerts with `alerts` see it. */
  readonly replans?: true;
  /** The kind of alert that a change sends. */
  readonly alerts?: 'nodes' | 'resources';
}

export interface DiskHealth {
  readonly state: 'slow' | 'hung' | 'failed' | 'full';
  /** For example "the disk under /var/lib/systole is full". */
  readonly description: string;
}

const addressHold: FactSchema<AddressHold> = {
  encode: (hold) => (hold.kind === 'served' ? `served ${hold.hardware}` : hold.kind),
  decode(value) {
    const [kind, hardware] = value.split(' ');
    if (kind === 'served' && hardware !== undefined) return { kind, hardware };
    return kind === 'asking' ? { kind } : undefined;
  },
};

const leases: FactSchema<readonly Lease[]> = { encode: (list) => formatLeases(list) || undefined, decode: parseLeases };

const isVerdict = (verdict: ReachabilityVerdict): boolean =>
  verdict.state === 'unreachable'
    ? typeof verdict.cause === 'string'
    : ['reachable', 'unverified'].includes(verdict.state);

const isListOf = (value: unknown, type: 'string' | 'number'): boolean =>
  Array.isArray(value) && value.every((item) => typeof item === type);

/** The part of a probe report that its readers rely on. */
interface ProbeReportShape {
  readonly request?: { readonly addresses: unknown; readonly ports: unknown };
  readonly observations?: Readonly<Record<string, { readonly results: object }>>;
  readonly known?: unknown;
}

const isProbeReport = ({ request, observations = {}, known = [] }: ProbeReportShape): boolean =>
  (request === undefined || (isListOf(request.addresses, 'string') && isListOf(request.ports, 'number'))) &&
  Object.values(observations).every(({ results }) => isListOf(Object.values(results), 'string')) &&
  isListOf(known, 'string');

const readinessLists = new Set(
  'missing untested releaseLinks unreadyBundles downLinks unitHazards ports portConflicts outdatedUnits data'.split(
    ' ',
  ),
);

const isReadiness = (value: object): boolean =>
  Object.entries(value).every(([name, one]) => !readinessLists.has(name) || Array.isArray(one));

const isProblemList = (problems: readonly { readonly primitives: unknown; readonly text: unknown }[]): boolean =>
  problems.every((one) => Array.isArray(one.primitives) && typeof one.text === 'string');

const areVersionReports = (reports: VersionReports): boolean =>
  Object.values(reports).every(
    ({ state, drift, problem }) =>
      versionStates.includes(state) &&
      isListOf(drift?.paths ?? [], 'string') &&
      typeof (problem?.text ?? '') === 'string',
  );

const areCertificates = (all: readonly PresentedCertificate[]): boolean =>
  all.every(
    ({ subject, validFrom, validTo }) => typeof subject === 'string' && isListOf([validFrom, validTo], 'number'),
  );

const isPreparationReport = ({ moment, databases = [], problem = '', settings }: PreparationReport): boolean =>
  isListOf([moment, problem], 'string') &&
  isListOf(databases, 'string') &&
  (settings === undefined || [settings.pending, settings.lowered].every((names) => isListOf(names, 'string')));

const isBackupReport = ({ location, periods, problem = '' }: BackupReport): boolean =>
  isListOf([location, problem], 'string') && periods.every(({ from, to }) => isListOf([from, to], 'number'));

const areLocationProblems = (all: readonly { readonly location: string; readonly problem: string }[]): boolean =>
  all.every(({ location, problem }) => isListOf([location, problem], 'string'));

/** A node without anything to report has no attribute. */
export const nodeFacts = {
  /** The interface of a floating address cannot serve it. */
  linkProblem: {
    name: '#link-problem-',
    schema: fields<LinkProblem>(' ', { kind: linkProblemKinds, interface: 'text' }),
    replans: true,
  },
  addressHold: { name: '#address-hold-', schema: addressHold, replans: true },
  /** No host outside the node's partition has a better claim to an address. */
  unclaimedAddress: { name: '#address-contested-', schema: flag('unclaimed'), replans: true },
  /** When a resource with local data last started on the node. */
  localData: { name: '#local-data-', schema: time, replans: true },
  /** Whether clients can reach the node's instance of a service. */
  reachability: { name: '#reachability-', schema: json(isVerdict), replans: true },
  /** The result of a standby check that a rolling restart waits for. */
  restartCheck: { name: '#restart-check-', schema: text, replans: true },
  /** The versions of a service's files and release that the node has. */
  versions: { name: '#versions-', schema: json(areVersionReports), replans: true },

  diskHealth: {
    name: '#disk-health',
    schema: fields<DiskHealth>(': ', { state: ['slow', 'hung', 'failed', 'full'], description: 'text' }),
    alerts: 'nodes',
  },
  /** A procedure has failed or stalled. */
  procedure: { name: '#procedure', schema: text, alerts: 'nodes' },
  /** On the DC: the cluster's weakest point. */
  resilience: { name: '#resilience', schema: text, alerts: 'nodes' },
  /** The DC repeats the agent's report here once a replica has been broken for a while, and again when it is back in sync. */
  replica: { name: '#replication-', schema: text, alerts: 'resources' },
  /** The problem of a scheduled job. The DC sets it. */
  job: { name: '#job-', schema: text, alerts: 'resources' },
  /** A run of a job was interrupted. The DC sets it. */
  interruptedJob: { name: '#interrupted-job-', schema: text, alerts: 'resources' },
  /** The nodes that could not install a service's files or release. The DC sets it. */
  unfit: { name: '#unfit-', schema: text, alerts: 'resources' },
  /** A service presents a certificate that expires soon, or has expired. The DC sets it. */
  expiringCertificate: { name: '#expiring-certificate-', schema: text, alerts: 'resources' },
  /** The problems of a service's backups. The DC sets it. */
  backupProblem: { name: '#backup-problem-', schema: text, alerts: 'resources' },
  /** Why clients cannot reach the node's instance of a service. */
  unreachable: { name: '#unreachable-', schema: text, alerts: 'resources' },

  leases: { name: '#leases', schema: leases },
  /** The node is retrying its link to a remote or guest node, which still counts as online. */
  brokenLink: { name: '#broken-link-', schema: flag('retrying') },
  /** What the members tell each other about the client probes of a service. */
  probes: { name: '#probes-', schema: json(isProbeReport) },
  /** The TLS certificates that the node's instance of a service presents. */
  certificates: { name: '#certificates-', schema: json(areCertificates, 'list') },
  /** The result of the node's latest preparation for a database. */
  preparation: { name: '#prepared-', schema: json(isPreparationReport) },
  /** Digests of the systemd units that the node is running, or may start by itself. */
  unitsInUse: { name: '#units-in-use', schema: text },
  /** The node's server of a database may have the read address. */
  readRole: { name: '#read-role-', schema: text, replans: true },
  /** What the node's latest upload has found in the backup location of a service. */
  backup: { name: '#backups-', schema: json(isBackupReport) },
  /** The revision of the node's backup key. */
  backupKey: { name: '#backup-key', schema: time },
  /** On the DC: the backup locations in which it cannot save the configuration. */
  clusterBackup: { name: '#cluster-backup', schema: json(areLocationProblems, 'list') },
  /** What only the node itself can know about its ability to take over. */
  readiness: { name: '#readiness', schema: json(isReadiness, 'short lists') },
  /** On the DC: the result of the latest standby checks. */
  standbyProblems: { name: '#standby-problems', schema: json(isProblemList, 'list') },
  /** The state disk cannot store changes. */
  diskProblem: { name: '#disk-problem', schema: text },
  diskStall: {
    name: '#disk-stall',
    schema: fields<{ from: number; to: number }>(';', { from: 'number', to: 'number' }),
  },
  lowDiskSpace: { name: '#low-disk-space', schema: text },
  fullRunDirectory: { name: '#full-run-directory', schema: text },
  linkTrackingProblem: { name: '#link-tracking-problem', schema: text },
  /** Host names that the node cannot resolve. */
  dnsProblem: { name: '#dns-problem', schema: text },
  /** The daemon's version differs from the installed package. */
  pendingRestart: {
    name: '#pending-restart',
    schema: fields<{ running: string; installed: string }>(';', { running: 'text', installed: 'text' }),
  },
  /** The latest reboot without a shutdown. */
  uncleanReboot: {
    name: '#unclean-reboot',
    schema: fields<{ at: number; cause?: string }>(';', { at: 'number', cause: 'optional text' }),
  },
  /** On the DC: why the policy engine's last decision failed. */
  policyProblem: { name: '#policy-problem', schema: text },
  /** On the DC: the resources whose recovery search remains unfinished. */
  unfinishedSearch: { name: '#policy-unfinished', schema: text },
} as const satisfies Readonly<Record<string, NodeFact<unknown>>>;
