/** The versions of a service's files and release, and the certificates that its instances present. */
import type { Fitness, PresentedCertificate, VersionKind, VersionReport } from '@systole/cib';
import { Type } from 'typebox';
import { strictObject } from './strict-object.ts';

/** Shell commands. `test` may also be a health check URL. */
export interface Release {
  readonly run: string;
  readonly undo: string;
  readonly test?: string;
  /** Runs on one node, after `run` and before the first restart. It is never repeated or undone. */
  readonly once?: string;
}

export interface FilesToPublish {
  /** All paths of the new version. */
  readonly paths: readonly string[];
  /** The paths to read from this node. Everything else is taken from the current version. */
  readonly read: readonly string[];
  /** The new version also replaces the local edits on other nodes. */
  readonly replacesEdits?: boolean;
  /** It also replaces the files that other nodes have in a new path, even if they are not a package's own. */
  readonly replacesExisting?: boolean;
  /** Takes the paths in `read` from this earlier version instead of the disk. `previous` is the one before the current one. */
  readonly restores?: string;
  /** The service that has that version, if it is another one with the same paths. */
  readonly restoresFrom?: string;
}

/** A version of a service's files that the nodes keep. */
export interface KeptVersion {
  readonly version: string;
  /** The node on which it was created. */
  readonly node?: string;
  /** Unix time in milliseconds. */
  readonly createdAt?: number;
}

/** Stores a new version on this node. It has no effect until a procedure installs it. */
export interface NewVersionRequest {
  readonly name: string;
  /** The other services that the same procedure will change. They share a release. */
  readonly others?: readonly string[];
  readonly files?: FilesToPublish;
  readonly release?: Release;
  readonly isDryRun?: boolean;
}

const path = Type.String({ pattern: '^/', maxLength: 4096 });
const command = Type.String({ minLength: 1, maxLength: 16_384 });

export const releaseSchema = strictObject({
  run: command,
  undo: command,
  test: Type.Optional(command),
  once: Type.Optional(command),
});

const name = Type.String({ pattern: '^[\\w][\\w.-]{0,199}$' });

export const newVersionSchema = strictObject({
  name,
  others: Type.Optional(Type.Array(name, { maxItems: 100 })),
  files: Type.Optional(
    strictObject({
      paths: Type.Array(path, { minItems: 1, maxItems: 100 }),
      read: Type.Array(path, { maxItems: 100 }),
      replacesEdits: Type.Optional(Type.Boolean()),
      replacesExisting: Type.Optional(Type.Boolean()),
      restores: Type.Optional(Type.String({ minLength: 1, maxLength: 100 })),
      restoresFrom: Type.Optional(name),
    }),
  ),
  release: Type.Optional(releaseSchema),
  isDryRun: Type.Optional(Type.Boolean()),
});

export interface NewVersion {
  readonly version: string;
  /** How its files differ from the current version. */
  readonly changes: readonly { readonly path: string; readonly change: 'added' | 'changed' | 'removed' }[];
  readonly warnings: readonly string[];
  /** For files. Unlike the version, it is the same for the same contents, so it is as secret as they are. */
  readonly digest?: string;
  /** In a dry run: why members would refuse the files. */
  readonly objections?: readonly { readonly node: string; readonly text: string }[];
  /** With `restores`: the version that was chosen, and all that are kept, beginning with the current one. */
  readonly restored?: string;
  readonly kept?: readonly KeptVersion[];
}

/** Asks which members store a version or, with `node`, asks that member for a part of its archive. */
export interface VersionPartRequest {
  readonly version: string;
  readonly node?: string;
  readonly offset?: number;
  /** Asks instead whether each member would install these files of this service, and then forget them. */
  readonly rehearsalFor?: string;
}

export const versionPartSchema = strictObject({
  version: Type.String({ pattern: '^[0-9a-f]{12}$' }),
  node: Type.Optional(Type.String({ maxLength: 255 })),
  offset: Type.Optional(Type.Integer({ minimum: 0 })),
  rehearsalFor: Type.Optional(name),
});

export interface VersionPart {
  /** Of the whole archive. */
  readonly bytes: number;
  /** Why the member would refuse the files of a rehearsal. */
  readonly objection?: string;
  /** Encrypted with a key that is derived from the cluster key with this ID, in base64. */
  readonly sealed?: { readonly keyId: number; readonly data: string };
}

/** One kind of version of a service on one online member. */
export interface VersionRow extends Pick<
  VersionReport,
  'version' | 'awaits' | 'drift' | 'saved' | 'loss' | 'isIncomplete'
> {
  readonly service: string;
  readonly kind: VersionKind;
  readonly node: string;
  /** Absent if the service has none, because the node has failed to roll back its first one. */
  readonly current?: string;
  readonly state: Fitness;
  readonly problem?: string;
  /** A procedure is installing or undoing a version of the service. */
  readonly isChanging?: true;
  /** The service has data on this node, so it may have written the files of `drift` itself. */
  readonly mayBeData?: true;
}

export interface CertificateRow extends PresentedCertificate {
  readonly service: string;
  readonly node: string;
}
