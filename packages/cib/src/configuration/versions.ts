/**
 * The versions of a service's files and of its release. The configuration names the current ones, and each node reports those that it has.
 * The contents are never in the CIB.
 */
import type { Configuration } from '../model/configuration.ts';
import type { Resource } from '../model/resources.ts';
import { unconditionalValues } from '../options/read.ts';

/** In the order in which a node installs them. */
export const versionKinds = ['files', 'release'] as const;
export type VersionKind = (typeof versionKinds)[number];

/** The paths of `--files`, in shell syntax. */
export const publishedPathsMetaName = 'systole-files';
export const versionMetaNames = { files: 'systole-files-version', release: 'systole-release' } as const;

/** The beginning of the SHA-256 digest of a version's archive, which includes a random value. */
export const versionPattern = /^[0-9a-f]{12}$/;

export const versionStates = [
  'ready',
  /** It has the version, but its instance has yet to load it, or to pass the test of the release. */
  'untested',
  /** It is replacing files during a publish. Its instance keeps its clients. */
  'reloading',
  'updating',
  /** The update takes too long for a start to wait for it, or is waiting for quorum, or some of the files are missing. */
  'overdue',
  'failed',
  /** The service may not run on the node, which only stores the version. */
  'excluded',
] as const;
export type VersionState = (typeof versionStates)[number];

export interface FileDifferences {
  /** The first few. */
  readonly paths: readonly string[];
  readonly count: number;
  /** The same on the nodes that have the same differences. It reveals nothing about the contents. */
  readonly digest?: string;
}

/** How a node's files differ from the version that it has installed. */
export interface Drift {
  /** Local edits. */
  readonly drift?: FileDifferences;
  /** What deploys and package upgrades have changed. If that is the same on all nodes, it becomes the next version. */
  readonly updated?: FileDifferences;
  /** Some files are missing, so the node takes over clients only as a last resort. */
  readonly isIncomplete?: true;
  /** Why the files count as lost, which makes the node unfit. */
  readonly loss?: string;
}

/** What a node reports about one kind of version of a service. */
export interface VersionReport extends Drift {
  readonly state: VersionState;
  /** The version that is installed completely. */
  readonly version?: string;
  /** The node has begun to install a version that is not current yet, in place of `base`. */
  readonly trial?: { readonly version: string; readonly base?: string };
  /** The version of a procedure, once the node has stored it and found no obstacle to it. */
  readonly prepared?: string;
  readonly awaits?: 'reload' | 'restart' | 'test';
  readonly problem?: { readonly version: string; readonly text: string; readonly isInterrupted?: true };
  /** A procedure is replacing the release of the instance that was running here, so the service starts on no other node. */
  readonly keepsInstance?: true;
  /** A node that is `overdue` or `failed` is changing its files or release, so it is not even a last resort. */
  readonly isInstalling?: true;
  /** The directory with copies of the files that the latest installation has replaced, if they were in no version. */
  readonly saved?: SavedFiles;
}

export interface SavedFiles {
  readonly directory: string;
  /** `existing`: they preceded the first version. `rejected`: the publish of these edits has failed. */
  readonly reason: 'existing' | 'edited' | 'rejected';
  /** The version that was being installed or undone. */
  readonly version: string;
}

export type VersionReports = { readonly [Kind in VersionKind]?: VersionReport };
export type Versions = { readonly [Kind in VersionKind]?: string };

/** The version of files counts only while the service has `--files`. */
export function currentVersions(meta: ReadonlyMap<string, string>): Versions {
  const applies = (kind: VersionKind): boolean => kind !== 'files' || meta.has(publishedPathsMetaName);
  return Object.fromEntries(
    versionKinds.flatMap((kind) => {
      const version = meta.get(versionMetaNames[kind]) ?? '';
      return versionPattern.test(version) && applies(kind) ? [[kind, version]] : [];
    }),
  );
}

const versionsByResources = new WeakMap<readonly Resource[], ReadonlyMap<string, Versions>>();

/** By service, if it has any. */
export const versionsOf = ({ resources }: Configuration): ReadonlyMap<string, Versions> =>
  versionsByResources.getOrInsertComputed(
    resources,
    () =>
      new Map(
        resources
          .map(({ id, meta }) => [id, currentVersions(unconditionalValues(meta))] as const)
          .filter(([, versions]) => Object.keys(versions).length > 0),
      ),
  );

/** Whether a node may start and serve a service. `unknown`: it has not reported since it joined. */
export type Fitness = Exclude<VersionState, 'excluded'> | 'unknown';

const fromBestToWorst: readonly Fitness[] = [
  'ready',
  'untested',
  'unknown',
  'reloading',
  'updating',
  'overdue',
  'failed',
];

function fitnessFor(current: string | undefined, report: VersionReport | undefined): Fitness {
  if (report === undefined) return current === undefined ? 'ready' : 'unknown';
  const { state, version, trial } = report;
  if (state === 'excluded') return 'updating';
  // The report may be older than the current version.
  const isCurrent =
    (current ?? version) === version || (trial !== undefined && [trial.base, trial.version].includes(current));
  return isCurrent || state === 'overdue' || state === 'failed' ? state : 'updating';
}

export const fitnessOf = (current: Versions, reports: VersionReports = {}): Fitness =>
  fromBestToWorst.findLast((one) => versionKinds.some((kind) => fitnessFor(current[kind], reports[kind]) === one)) ??
  'ready';
