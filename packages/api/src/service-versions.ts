/** The versions of a service's files and release, and the certificates that its instances present. */
import type { Fitness, PresentedCertificate, VersionKind, VersionReport } from '@systole/cib';
import { Type } from 'typebox';
import { strictObject } from './strict-object.ts';

/** Shell commands. `test` may also be a health check URL. */
export interface Release {
  readonly run: string;
  readonly undo: string;
  readonly test?: string;
}

export interface FilesToPublish {
  /** All paths of the new version. */
  readonly paths: readonly string[];
  /** The paths to read from this node. Everything else is taken from the current version. */
  readonly read: readonly string[];
  /** The new version also replaces the local edits on other nodes. */
  readonly replacesEdits?: boolean;
}

/** Stores a new version on this node. It has no effect until a procedure installs it. */
export interface NewVersionRequest {
  readonly name: string;
  readonly files?: FilesToPublish;
  readonly release?: Release;
  readonly isDryRun?: boolean;
}

const path = Type.String({ pattern: '^/', maxLength: 4096 });
const command = Type.String({ minLength: 1, maxLength: 16_384 });

export const releaseSchema = strictObject({ run: command, undo: command, test: Type.Optional(command) });

export const newVersionSchema = strictObject({
  name: Type.String({ pattern: '^[\\w][\\w.-]{0,199}$' }),
  files: Type.Optional(
    strictObject({
      paths: Type.Array(path, { minItems: 1, maxItems: 100 }),
      read: Type.Array(path, { maxItems: 100 }),
      replacesEdits: Type.Optional(Type.Boolean()),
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
}

/** Asks which members store a version or, with `node`, asks that member for a part of its archive. */
export interface VersionPartRequest {
  readonly version: string;
  readonly node?: string;
  readonly offset?: number;
}

export const versionPartSchema = strictObject({
  version: Type.String({ pattern: '^[0-9a-f]{12}$' }),
  node: Type.Optional(Type.String({ maxLength: 255 })),
  offset: Type.Optional(Type.Integer({ minimum: 0 })),
});

export interface VersionPart {
  /** Of the whole archive. */
  readonly bytes: number;
  /** Encrypted with a key that is derived from the cluster key with this ID, in base64. */
  readonly sealed?: { readonly keyId: number; readonly data: string };
}

/** One kind of version of a service on one online member. */
export interface VersionRow extends Pick<VersionReport, 'version' | 'awaits' | 'drift' | 'saved'> {
  readonly service: string;
  readonly kind: VersionKind;
  readonly node: string;
  /** Absent if the service has none, because the node has failed to roll back its first one. */
  readonly current?: string;
  readonly state: Fitness;
  readonly problem?: string;
  /** A procedure is installing or undoing a version of the service. */
  readonly isChanging?: true;
}

export interface CertificateRow extends PresentedCertificate {
  readonly service: string;
  readonly node: string;
}
